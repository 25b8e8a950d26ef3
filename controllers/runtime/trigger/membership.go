package trigger

// membershipSignal is the part of federation/engine that tells changes of the membership from the others.
type membershipSignal interface {
	SubscribeMembership() (<-chan struct{}, func())
}

// OfMembership narrows a signal to what concerns no service, routing policy, drain or drill, if it can tell. It is for
// controllers whose rounds read past the cache: those changes would have them flood the API server, also in a failover.
func OfMembership(s Signal) Signal {
	if narrow, ok := s.(membershipSignal); ok {
		return signalFunc(narrow.SubscribeMembership)
	}
	return s
}

type signalFunc func() (<-chan struct{}, func())

func (f signalFunc) Subscribe() (<-chan struct{}, func()) { return f() }
