package drill

import "github.com/causeway-mesh/causeway/federation"

// Pulse remembers how often each run's coordinator has given a sign of life. The zero
// value is an operator's that has just begun to look.
type Pulse struct {
	seen  map[string]beat
	known bool
}

type beat struct {
	run    string
	number uint64
}

// Feel looks at the runs as the store has them now, and gives those whose coordinator has
// given a new sign of life since the last look. What is there at the first look proves
// nothing: it may have been left by one that is long dead.
func (p Pulse) Feel(runs map[string]federation.DrillRun) (alive []federation.DrillRun, next Pulse) {
	next = Pulse{seen: make(map[string]beat, len(runs)), known: true}
	for name, r := range runs {
		now, last := beat{r.Run, r.Beat}, p.seen[name]
		next.seen[name] = now
		if p.known && r.Phase.Active() && (now.run != last.run || now.number > last.number) {
			alive = append(alive, r)
		}
	}
	return alive, next
}
