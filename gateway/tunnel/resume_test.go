package tunnel

import (
	"net"
	"testing"
	"time"
)

// Early data cannot be replayed, but whoever is on its way can keep it for later.
func TestOpenThatWasHeldBackWithItsHandshakeHasExpired(t *testing.T) {
	for held, want := range map[time.Duration]bool{0: false, 10 * time.Second: true} {
		sent := func() time.Duration { return time.Hour }
		origin := &Tunnel{born: time.Millisecond}
		origin.sample(time.Second, sent())
		near, far := net.Pipe()
		expired := make(chan bool, 1)
		opener := New(near, Config{Dialer: true, Instance: "gw", Cluster: "us", Peer: "eu"}, Hooks{}, sent)
		serves := New(far, Config{Instance: "gw", Cluster: "eu", Peer: "us", Origin: origin},
			Hooks{OnOpen: func(in *Incoming) { expired <- in.Expired() }}, func() time.Duration { return time.Second + held })
		go func() { _ = serves.Run(t.Context()) }()
		if _, err := opener.Open(Open{Port: sampleOpen.Port, Budget: time.Second}); err != nil {
			t.Fatal(err)
		}
		if got := <-expired; got != want {
			t.Errorf("held for %s: expired is %t", held, got)
		}
		if got := serves.Age(); got != time.Second+held-origin.born {
			t.Errorf("it is %s old, not as old as its certificates' proof", got)
		}
	}
}

func TestOpensOfABurstAreGivenTheTimeOfThoseBesideThem(t *testing.T) {
	inBubble(t, func(x *fabric) {
		budgets := func(clients int) (longest time.Duration) {
			got := make(chan time.Duration)
			for range clients {
				go func() { s, _ := x.open(newSink()); got <- s.Budget() }()
			}
			for range clients {
				longest = max(longest, <-got)
			}
			return longest
		}
		if got := budgets(500); got < 1500*time.Millisecond {
			t.Errorf("the budget of a second is %s among 500", got)
		}
		if got := budgets(usualOpening); got != time.Second {
			t.Errorf("and %s once they have their answers", got)
		}
	})
}
