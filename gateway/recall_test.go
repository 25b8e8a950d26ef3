package gateway_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// databasePod answers each byte with its name, unless a writer holds stall. It never answers a question mark.
func databasePod(t *testing.T, name byte, stall *sync.RWMutex) []string {
	t.Helper()
	return []string{rawPod(t, func(c net.Conn) {
		for b := make([]byte, 1); ; {
			_, err := c.Read(b)
			stall.RLock()
			if err == nil && b[0] != '?' {
				_, err = c.Write([]byte{name})
			}
			if stall.RUnlock(); err != nil {
				return
			}
		}
	})}
}

// connectionPool has workers that each make a call every 600 ms on a connection, and replace that after a failure.
type connectionPool [12]atomic.Int32

func startPool(t *testing.T, address string) *connectionPool {
	t.Helper()
	var workers sync.WaitGroup
	t.Cleanup(workers.Wait)
	p := new(connectionPool)
	for i := range p {
		workers.Go(func() {
			for linger(t.Context(), time.Duration(i)*50*time.Millisecond); t.Context().Err() == nil; {
				c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
				if err != nil {
					return
				}
				keepQuerying(t.Context(), c, &p[i])
				p[i].Store(0)
				_ = c.Close()
			}
		})
	}
	return p
}

// keepQuerying notes who answers, until a query fails. A recall waits for nearly the longest pause, so one that a
// stall has lengthened becomes the usual one.
func keepQuerying(ctx context.Context, c net.Conn, answerer *atomic.Int32) {
	rest := 600 * time.Millisecond
	for before := time.Now(); ctx.Err() == nil; <-time.After(rest) {
		asked, name := time.Now(), query(c)
		if name == 0 {
			return
		}
		answerer.Store(int32(name))
		rest, before = min(max(rest, time.Since(before)*9/10), 5*time.Second), asked
	}
}

// query returns the name of the pod that answers within 2 s, or 0.
func query(c net.Conn) byte {
	name := make([]byte, 1)
	ctx, cancel := withTimeout(context.Background(), 2*time.Second)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Now()) })()
	_, _ = c.Write([]byte("x"))
	_, _ = c.Read(name)
	return name[0]
}

func (p *connectionPool) allAt(name byte) func() bool {
	return func() bool {
		for i := range p {
			if p[i].Load() != int32(name) {
				return false
			}
		}
		return true
	}
}

func TestAPoolComesHomeAfterAStall(t *testing.T) {
	t.Parallel()
	together(t, map[string]placement{"pair": throughPair, "local": ownCluster}, func(t *testing.T, at placement) {
		var stall sync.RWMutex
		s := at.importsWithoutStalls(t, httpExport{pods: databasePod(t, 'p', &stall), spare: databasePod(t, 'r', new(sync.RWMutex)), appProtocol: "tcp", degraded: byDefault})
		pool := startPool(t, s.address)
		await(t, "the pool at the primary", pool.allAt('p'))
		stall.Lock()
		left := withinRunTime(time.Minute, pool.allAt('r'))
		waiting, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.address)
		if err != nil {
			t.Fatal(err)
		}
		defer waiting.Close()
		displaced := query(waiting) == 'r'
		_, _ = waiting.Write([]byte("?"))
		stall.Unlock()
		recovered := time.Now()
		if !left || !withinRunTime(90*time.Second, pool.allAt('p')) {
			t.Fatalf("the pool has left: %t; it is not back", left)
		}
		t.Logf("all connections are back after %s", time.Since(recovered))
		if displaced && query(waiting) != 'r' { // otherwise it was a trial
			t.Error("a connection has ended while its client waited for an answer")
		}
	})
}

func TestARelayedSessionReturnsToTheDirectLink(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, false)
	s.direct.cut.Store(true)
	wantAnswer(t, s.egress, "east")
	s.awaitRelayed(t)
	session := hold(t, s.egress)
	wantTalk(t, session)
	s.direct.cut.Store(false)
	mended := time.Now()
	recalled := func() bool { return s.eu.count(t, "causeway_gateway_retired_connections_total", "us-east") > 0 }
	// A busy machine makes heartbeats late, and no session returns to a link that is degraded by that.
	soundSince := mended
	polltest.Within(5*time.Minute, func() bool {
		if direct := s.eu.path("us-east", ""); direct.State != table.PathUp || direct.Degraded.Symptom != "" {
			soundSince = time.Now()
		}
		return recalled() || time.Since(soundSince) > 30*time.Second
	})
	if !recalled() {
		t.Fatalf("the session stays on the relay; the direct link has been sound for %s", time.Since(soundSince))
	}
	if time.Since(mended) < 15*time.Second {
		t.Errorf("it has been recalled after only %s", time.Since(mended))
	}
	_ = session.SetDeadline(time.Now().Add(time.Minute))
	wantEnded(t, session)
	await(t, "the relay to be unused", func() bool { return s.eu.path("us-east", "us-west").InUse == 0 })
}
