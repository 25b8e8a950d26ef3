package federation

import "cmp"

// CallPair is an exported service whose pods call an imported port. The zero Caller stands for all other clients.
type CallPair struct {
	Caller ServiceName
	Port   ServicePort
}

// Compare orders pairs by caller, and then by port.
func (p CallPair) Compare(o CallPair) int {
	return cmp.Or(p.Caller.Compare(o.Caller), p.Port.Compare(o.Port))
}

// Known says whether the caller is an exported service.
func (p CallPair) Known() bool { return p.Caller != ServiceName{} }
