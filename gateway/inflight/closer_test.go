package inflight

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// timedConn notes when it is evicted.
type timedConn struct {
	quiet   time.Duration
	evicted time.Time
	looks   int
}

func (c *timedConn) Quiet() time.Duration { c.looks++; return c.quiet }
func (c *timedConn) Evict()               { c.evicted = time.Now() }

// homeWhile is reachable and due while its condition holds.
type homeWhile func() bool

func (h homeWhile) Reachable(home Home) bool     { return !home.Relayed || h() }
func (h homeWhile) Review(Home) (_, _ bool)      { return h(), false }
func (h homeWhile) Take(Home) bool               { return h() }
func (homeWhile) Stay(Home) time.Duration        { return time.Minute }
func (homeWhile) Probe(context.Context, *Detour) {}

// Each cause begins after a minute.
func TestEachCauseGivesItsTurn(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, c := range map[string]struct {
		cause                            Cause
		stream, busy, relayed, peer, old bool
		// flaps says that the cause never lasts for more than 10 s.
		flaps       bool
		from, until time.Duration
	}{
		"a stop":                        {cause: Stopping, from: 85 * s, until: 89 * s},
		"a peer's stop":                 {cause: Stopping, peer: true, from: 85 * s, until: 89 * s},
		"a peer that tells no deadline": {cause: Stopping, peer: true, old: true, from: 100 * s, until: 104 * s},
		"a stop leaves HTTP alone":      {cause: Stopping, stream: true, from: never, until: never},
		"a drain":                       {cause: Drained, from: 120 * s, until: 136 * s},
		"a drain of an idle stream":     {cause: Drained, stream: true, from: 120 * s, until: 136 * s},
		"a drain of a busy stream":      {cause: Drained, stream: true, busy: true, from: 180 * s, until: 211 * s},
		"a drain that ends in time":     {cause: Drained, flaps: true, from: never, until: never},
		"a recall":                      {cause: Recalled, from: 60 * s, until: 61 * s},
		"a recall without any pause":    {cause: Recalled, busy: true, from: 180 * s, until: 181 * s},
		"a relayed statement":           {cause: Recalled, relayed: true, busy: true, from: never, until: never},
		"a direct link":                 {cause: Recalled, relayed: true, from: 75 * s, until: 76 * s},
		"a direct link that flaps":      {cause: Recalled, relayed: true, flaps: true, from: never, until: never},
	} {
		idle, _ := pair(t)
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			holds := func(cause Cause) bool {
				return cause == c.cause && time.Since(began) >= time.Minute && (!c.flaps || time.Since(began)%(12*s) < 10*s)
			}
			deadline := func(told bool) (at time.Time) {
				if told && holds(Stopping) {
					at = began.Add(95 * s)
				}
				return at
			}
			stay := func(Place) time.Duration { return map[bool]time.Duration{true: time.Minute}[holds(Drained)] }
			closer := Closer{PeerDrain: 50 * s, Deadline: func() time.Time { return deadline(!c.peer) },
				Drains: func() func(Place) time.Duration { return stay }, Homes: homeWhile(func() bool { return holds(Recalled) })}
			conn := &timedConn{evicted: began.Add(never)}
			if !c.busy {
				conn.quiet = QuietEnough
			}
			p := &Placement{Conn: conn}
			if !c.stream { // a pod that has not spoken owes an answer
				p.Session = &Session{Conn: idle, ToPod: c.busy, Detour: &Detour{Home: Home{Relayed: c.relayed}},
					PeerStops: func() (time.Time, bool) { return deadline(!c.old), c.peer && holds(Stopping) }}
			}
			closer.Add(p)
			ctx, stop := context.WithTimeout(t.Context(), 4*time.Minute)
			defer stop()
			closer.Run(ctx)
			if ended := conn.evicted.Sub(began); ended < c.from || ended > c.until {
				t.Errorf("%s: it has ended after %s", name, ended)
			}
			if conn.looks > 80 {
				t.Errorf("%s: the kernel was asked %d times, more than once a second", name, conn.looks)
			}
		})
	}
}

func TestAPauseLiesBetweenAnswersAndTheNextRequest(t *testing.T) {
	dice, turn := rand.New(rand.NewPCG(1, 1)), time.Now()
	upTo := func(d time.Duration) time.Duration { return time.Duration(dice.Int64N(int64(d))) }
	for range 10_000 {
		p := socket.Pauses{Gap: upTo(streamPause)}
		p.Rest = p.Gap + time.Millisecond + upTo(time.Minute)>>dice.IntN(10)
		now, stop := turn.Add(upTo(turnWindow)), term{turn, turn.Add(turnWindow)}
		if got := stop.needed(p, now); got < p.Gap || got >= p.Rest || stop.deadline.Sub(now) > hurry && got < p.Rest*84/100 {
			t.Fatalf("%+v needs %s, %s before the deadline", p, got, stop.deadline.Sub(now))
		}
		if got := (term{turn: turn}).needed(p, turn.Add(time.Hour)); got < max(p.Rest*84/100, shortestPause) {
			t.Fatalf("a recall of %+v takes %s", p, got)
		}
	}
}
