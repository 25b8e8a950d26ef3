package siege_test

import (
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// endless is an endpoint that sends to every client for as long as that takes it.
func (s *siege) endless() string {
	l := bind(s.t)
	var wg sync.WaitGroup
	wg.Go(func() {
		block := make([]byte, 32<<10)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.(*net.TCPConn).SetWriteBuffer(len(block)) // else the kernel takes megabytes for each
			wg.Go(func() {
				defer c.Close()
				for err := error(nil); err == nil; {
					_, err = c.Write(block)
				}
			})
		}
	})
	s.t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	return l.Addr().String()
}

func TestTwoThousandStalledReadersHoldUpNobody(t *testing.T) {
	const limit, readers = 256 << 20, 2000
	s := newSiege(t)
	downloads := s.export(federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "downloads"}, Port: 80}, "", s.endless())
	env := []string{fmt.Sprint("GOMEMLIMIT=", limit)}
	west, east := s.start("eu-west", "gw-1", env), s.start("us-east", "gw-1", env)
	s.join(west, east)
	west.awaitReady()
	s.awaitTraffic()
	download := func(bytes int64) {
		c, err := net.Dial("tcp", downloads)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if _, err := io.CopyN(io.Discard, c, bytes); err != nil {
			t.Fatalf("a download of %d bytes: %v", bytes, err)
		}
	}
	for n := range readers {
		if n%100 == 0 {
			download(16 << 20) // its window has grown when it stalls
		} else {
			download(1)
		}
	}
	if n, first := failures(s.under(10*time.Millisecond, time.Second, func() { download(16 << 20) })); n > 0 {
		t.Errorf("%d requests failed beside them, first: %v", n, first)
	}
	for _, r := range []*replica{west, east} {
		rss, used, budget := r.metric("process_resident_memory_bytes"), r.metric("causeway_tunnel_credit_used_bytes"), r.metric("causeway_tunnel_credit_budget_bytes")
		t.Logf("%s: %.0f MiB resident, %.0f of %.0f MiB of credit", r.cluster, rss/(1<<20), used/(1<<20), budget/(1<<20))
		if rss == 0 || rss > limit || used > budget {
			t.Errorf("%s is over its limit of %d MiB, or over its budget", r.cluster, limit>>20)
		}
	}
}

// In this mode Go refuses every algorithm and every use of one that FIPS 140-3 does not approve.
func TestGatewaysCarryTrafficInFIPSMode(t *testing.T) {
	s := newSiege(t)
	fips := []string{"GODEBUG=fips140=only"}
	west, east := s.start("eu-west", "gw-1", fips), s.start("us-east", "gw-1", fips)
	s.join(west, east)
	west.awaitReady()
	s.awaitTraffic()
	defer s.browse()()
	if n, first := failures(s.under(10*time.Millisecond, time.Second, func() {})); n > 0 {
		t.Errorf("%d requests failed, first: %v", n, first)
	}
}
