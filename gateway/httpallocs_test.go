package gateway_test

import (
	"bytes"
	"io"
	"math"
	"net"
	"testing"
)

// The client and the pod allocate nothing, so all that is counted is the gateways'.
func TestARequestWithoutRoutesKeepsToItsAllocations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector empties pools")
	}
	request, response := []byte("GET / HTTP/1.1\r\nHost: shop\r\n\r\n"), []byte("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	for at, most := range map[placement]float64{ownCluster: 18, throughPair: 57} {
		s := at.imports(t, httpExport{pods: []string{rawPod(t, func(c net.Conn) {
			for got := make([]byte, len(request)); ; {
				if _, err := io.ReadFull(c, got); err != nil {
					return
				}
				_, _ = c.Write(response)
			}
		})}})
		c, got := dialFrom(t, "127.0.0.1", s.address), make([]byte, len(response))
		exchange := func() {
			_, _ = c.Write(request)
			if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, response) {
				t.Fatalf("%q, %v", got, err)
			}
		}
		allocations := math.Inf(1)
		for range 20 { // heartbeats and reports allocate too, and more of them fall into a slow run
			allocations = min(allocations, testing.AllocsPerRun(50, exchange))
		}
		if allocations > most {
			t.Errorf("%s: %v allocations for each request, want at most %v", at, allocations, most)
		}
	}
}
