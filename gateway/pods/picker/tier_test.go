package picker

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
	"github.com/causeway-mesh/causeway/internal/testport"
)

func requestFrom(client byte) endpoint.Request {
	return endpoint.Request{Cluster: "eu-west", Client: netip.AddrFrom4([4]byte{10, 1, 0, client}), Budget: time.Minute}
}

// endpoint.Order is what gateways of all releases go by.
func TestPicksEqualThoseOfASearchThroughAllPods(t *testing.T) {
	address := rapid.Map(rapid.IntRange(0, 59), func(n int) string { return fmt.Sprintf("10.0.0.%d:8%d", n/2, n%2) })
	rapid.Check(t, func(t *rapid.T) {
		s, now := serviceOf(rapid.IntRange(1, 30).Draw(t, "pods")), time.Second
		anyPod := func(t *rapid.T) *Pod { return s.pods[rapid.IntRange(0, len(s.pods)-1).Draw(t, "pod")] }
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				s.update(&table.Served{Endpoints: slices.Compact(slices.Sorted(slices.Values(append(rapid.SliceOf(address).Draw(t, "added"), s.endpoints...))))})
			},
			"remove": func(t *rapid.T) {
				if i := slices.Index(s.pods, anyPod(t)); len(s.pods) > 1 {
					s.update(&table.Served{Endpoints: slices.Concat(s.endpoints[:i], s.endpoints[i+1:])})
				}
			},
			"mark": func(t *rapid.T) {
				anyPod(t).marks ^= rapid.SampledFrom([]rank{rankDrained, rankFailing, rankSilent}).Draw(t, "mark")
			},
			"close": func(t *rapid.T) { anyPod(t).closedUntil = now + closedFor },
			"": func(t *rapid.T) {
				s.regroup()
				r := requestFrom(rapid.ByteMax(3).Draw(t, "client"))
				want, _ := endpoint.Order(table.Served{Affinity: true, Endpoints: s.best(now)}, r)
				if got := s.pickSticky(r, now); got.Address != want[0] {
					t.Fatalf("the client gets %s, want the first of %v", got.Address, want)
				}
				want, _ = endpoint.Order(table.Served{Affinity: true, Endpoints: s.best(now + closedFor)}, r)
				if got := s.top(nil, r); !slices.Equal(got, want[:min(len(want), rendezvous.Depth)]) {
					t.Fatalf("the client dials %v, want the first of %v", got, want)
				}
				avoid := []uint32{anyPod(t).ID}
				got, _ := s.pickNear([]string{anyPod(t).Address}, avoid, now)
				for _, p := range s.pods {
					if p.rank(avoid, now, degraded.Fallback) < got.rank(avoid, now, degraded.Fallback) {
						t.Fatalf("%s is picked, and %s is better", got.Address, p.Address)
					}
				}
			},
		})
	})
}

func TestAPickOfAKnownClientAllocatesNothing(t *testing.T) {
	w, served := watchOf(make([]int, 250))
	served.Affinity = true
	if n := testing.AllocsPerRun(100, func() { p, _ := w.Pick(&served, requestFrom(1), nil); p.Done() }); n > 0 {
		t.Errorf("%.0f allocations", n)
	}
}

func TestAmongManyPodsThatRefuseACallReachesOneThatAccepts(t *testing.T) {
	var accepting, all []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		accepting, all = append(accepting, l.Addr().String()), append(all, l.Addr().String())
		for range rendezvous.Depth {
			all = append(all, testport.Reserve(t))
		}
	}
	w := new(Watch)
	for client := range byte(60) {
		served, r := table.Served{Port: checkedPort, Endpoints: all, Affinity: client%2 == 0}, requestFrom(client)
		c, err := w.Connect(t.Context(), served, r, endpoint.Wait{Patience: time.Minute, Over: func(error) bool { return false }})
		if err != nil {
			t.Fatal(err)
		}
		if want, _ := endpoint.Order(table.Served{Affinity: true, Endpoints: accepting}, r); served.Affinity && c.Remote().String() != want[0] {
			t.Errorf("client %d has reached %s, want %s", client, c.Remote(), want[0])
		}
		c.Close()
	}
}
