package limits

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

func TestTicketsGiveBackExactlyWhatTheyHaveTaken(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := New(Config{All: 8, PerPeer: 6, PerService: 3}, nil, telemetry.New(prometheus.NewRegistry(), slog.New(slog.DiscardHandler)))
		tickets := make([]Ticket, 10)
		pick := func(t *rapid.T) *Ticket { return &tickets[rapid.IntRange(0, len(tickets)-1).Draw(t, "ticket")] }
		name := rapid.SampledFrom([]string{"a", "b", "c"})
		t.Repeat(map[string]func(*rapid.T){
			"take": func(t *rapid.T) {
				ticket, port := pick(t), federation.ServicePort{Service: federation.ServiceName{Name: name.Draw(t, "service")}}
				ticket.Release()
				*ticket, _ = l.Take(port, federation.ClusterName(name.Draw(t, "caller")), rapid.Uint32Range(0, 2).Draw(t, "most"))
			},
			"reach":   func(t *rapid.T) { pick(t).Reached() },
			"release": func(t *rapid.T) { pick(t).Release() },
			"": func(t *rapid.T) {
				var held, reaching int
				for _, ticket := range tickets {
					if ticket.limits != nil {
						held++
					}
					if ticket.reaching {
						reaching++
					}
				}
				if got, want := [...]int{l.InUse(), l.services.InUse(), int(l.all.Load()), l.reaching.InUse()}, [...]int{held, held, held, reaching}; got != want {
					t.Fatalf("the counters are %v, want %v", got, want)
				}
			},
		})
	})
}
