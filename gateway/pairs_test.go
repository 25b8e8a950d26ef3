package gateway_test

import (
	"io"
	"net"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestAPoolThatOpensBeforeItsPodIsReadyCountsForItsService(t *testing.T) {
	t.Parallel()
	const request, response = "GET / HTTP/1.1\r\nHost: shop\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	front := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "front"}, Port: 80}
	// An idle connection is no open call on an HTTP port. On a TCP port it is the only sign of its caller.
	for protocol, want := range map[string][2]uint32{"http": {1, 0}, "postgresql": {0, 1}} {
		s := ownCluster.imports(t, httpExport{appProtocol: protocol, pods: []string{rawPod(t, func(c net.Conn) {
			for got := make([]byte, len(request)); ; {
				if _, err := io.ReadFull(c, got); err != nil {
					return
				}
				_, _ = io.WriteString(c, response)
			}
		})}})
		c := dialFrom(t, "127.0.0.9", s.address)
		exchange := func() {
			_, _ = io.WriteString(c, request)
			if _, err := io.ReadFull(c, make([]byte, len(response))); err != nil {
				t.Fatal(err)
			}
		}
		await := func(caller federation.ServiceName, want [2]uint32) {
			polltest.Await(t, protocol+": the calls of "+caller.String(), func() bool {
				var sum table.PairStats
				for at, stats := range s.consumer.gw.Report().Pairs {
					if at.Caller == caller && at.Port == port {
						sum = sum.Plus(stats)
					}
				}
				return [2]uint32{sum.Count, sum.Open} == want
			})
		}
		exchange()
		await(federation.ServiceName{}, [2]uint32{1, 0})
		s.consumer.publish(t, func(x *table.Table) {
			x.Served[front] = table.Served{Port: front, Endpoints: []string{"127.0.0.9:8080"}}
		})
		exchange()
		await(front.Service, want)
		_ = c.Close()
		await(front.Service, [2]uint32{want[0], 0})
	}
}
