package degraded

import "time"

// Progress is a step of a TCP connection, beside its outcome.
type Progress uint8

// The steps.
const (
	// Idle is a connection that was accepted before its client sent a byte.
	Idle Progress = iota
	// Sent is the client's first byte on an Idle connection.
	Sent
	// Greeted is the server's first byte on an Idle connection.
	Greeted
	// Closed is the end of a connection, by its client or its server.
	Closed
	// GaveUp is a client that was answered before, and has now left after it awaited a further answer for Impatient.
	GaveUp
)

// Note tells a connection's progress. Under FailuresOnly an Idle connection is no call until its client has Sent, or until it ends
// in a way that shows a fault.
func (c Call) Note(now time.Duration, p Progress) {
	if !c.sampled {
		return
	}
	g, entry := c.class.group, c.class.log.Find(c.began)
	switch {
	case p == Greeted && now-c.began < defaultLimit: // later it may be a goodbye
		g.greets = true
	case p == Closed && now-c.began < shortLife && g.Connections && !g.Replicas:
		c.class.target.closedSoon(now)
	case p == GaveUp && g.Connections && !g.Replicas:
		c.class.target.gaveUp(c.began, now)
	case entry == nil || entry.Outcome != pending:
	case p == Idle:
		entry.Idle = g.rules.failuresOnly
	case p == Sent && entry.Idle:
		entry.Idle, entry.Unused = false, now-entry.Began
	}
}

// outcomeOfIdle is what the end of an idle connection counts as. Pools and servers both close unused connections. It is a fault
// only if the server does so at once, or if it owed a greeting.
func (g *Group) outcomeOfIdle(o Outcome, age time.Duration) Outcome {
	if g.greets || o != Abandoned && age < defaultLimit {
		return o
	}
	return Void
}
