package degraded

// RecallSize is how many connections the present step of a recall has.
func (t *Target) RecallSize() int { return t.recall.size }
