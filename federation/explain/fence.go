package explain

// Fence is how a service with an active cluster fares, as the answering cluster sees it.
type Fence struct {
	Service string `json:"service"`
	// Policy is the one that binds. Kept says that its RoutingPolicy has gone.
	Policy string `json:"policy"`
	Kept   bool   `json:"kept,omitempty"`
	// Active is the cluster that it names. Promotion is the number of that choice.
	Active    string `json:"active"`
	Promotion uint32 `json:"promotion,omitempty"`
	Paused    bool   `json:"paused,omitempty"`
	// Closing says what a promotion waits for.
	Closing string `json:"closing,omitempty"`
	// Fault says why calls fail although nobody has asked for that. NeedsPromotion says that only a promotion ends it.
	Fault          string `json:"fault,omitempty"`
	NeedsPromotion bool   `json:"needsPromotion,omitempty"`
	// Lapsing says that the active cluster is without the policy store. Its lease may have ended, or is about to.
	Lapsing string `json:"lapsing,omitempty"`
	// StaleCopies are the other policies, which name another cluster or an earlier promotion.
	StaleCopies []string `json:"staleCopies,omitempty"`
}
