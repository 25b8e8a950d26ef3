package federation

// MaxCallRates bounds the ports of one cluster's CallRates.
const MaxCallRates = 256

// CallRates is how many calls a second one cluster's callers make. The zero value is unknown.
type CallRates struct {
	Ports map[ServicePort]float64
	// Complete says that the ports that are missing have no calls. Otherwise they are the least busy ones.
	Complete bool
	// Pairs are the rates of the exported services whose pods call, at most MaxCallRates. One of 0 has called lately, or holds
	// a connection. MorePairs says that the least busy ones are missing.
	Pairs     map[CallPair]float64 `json:"-"`
	MorePairs bool                 `json:",omitempty"`
}

// Of is the rate of one port.
func (r CallRates) Of(p ServicePort) (perSecond float64, known bool) {
	perSecond, known = r.Ports[p]
	return perSecond, known || r.Complete
}
