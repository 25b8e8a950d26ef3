package gateway_test

import (
	"bufio"
	"errors"
	"io"
	rand "math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// statements counts those that a pod has got, and whose answer no client has.
type statements struct{ unanswered atomic.Int32 }

// serve answers each line after a time, "stream" again and again, and "never" not at all.
func (s *statements) serve(c net.Conn) {
	for in := bufio.NewScanner(c); in.Scan(); {
		if in.Text() == "work" {
			s.unanswered.Add(1)
		}
		for more := in.Text() != "never"; more; more = in.Text() == "stream" {
			<-time.After(100 * time.Millisecond)
			if _, err := io.WriteString(c, "done\n"); err != nil {
				return
			}
		}
	}
}

// work keeps a session busy for half of the time, and returns what has ended it.
func (s *statements) work(c net.Conn) error {
	for in := bufio.NewReader(c); ; <-time.After(rand.N(200 * time.Millisecond)) {
		_, _ = io.WriteString(c, "work\n")
		if _, err := in.ReadString('\n'); err != nil {
			return err
		}
		s.unanswered.Add(-1)
	}
}

// addReplica starts a second gateway of a cluster, to which the caller can move.
func (w *ruledWorld) addReplica(t *testing.T, cluster federation.ClusterName) {
	t.Helper()
	second := startWith(t, w.ca, cluster, func(c *gateway.Config) { c.Instance = "gw-2" })
	second.publish(t, func(x *table.Table) { *x = w.nodes[cluster].table })
	await(t, "the replica's paths", second.gw.Settled)
	w.caller.publish(t, func(x *table.Table) {
		p := x.Peers[cluster]
		p.Gateways = slices.Concat(p.Gateways, []federation.GatewayAddress{{Instance: "gw-2", Address: second.address}})
		x.Peers[cluster] = p
	})
	await(t, "the path to the replica", func() bool {
		return slices.ContainsFunc(w.caller.gw.Paths(), func(v tunnel.View) bool { return v.Instance == "gw-2" && v.State == table.PathUp })
	})
}

func TestAStoppingGatewayClosesSessionsAtQuietMoments(t *testing.T) {
	t.Parallel()
	const drain, sessions = 15 * time.Second, 40
	// Each case gives the drain of the caller's gateway, and of the others. That of the one that stops counts.
	for name, c := range map[string]struct {
		path            callPath
		stops           federation.ClusterName
		callers, others time.Duration
	}{
		"a local pod's":                 {local, "eu-west", drain, 0},
		"the caller's":                  {dialled, "eu-west", drain, time.Hour},
		"the exporter's, by the caller": {dialled, "us-east", time.Hour, drain},
		"the exporter's, by itself":     {lent, "us-east", 0, 2 * drain},
		"the relay's":                   {relayed, "us-west", time.Hour, drain},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newRuledWorld(t, c.path, func(cfg *gateway.Config) {
				if cfg.Drain = c.others; cfg.Cluster == "eu-west" {
					cfg.Drain = c.callers
				}
			})
			var load statements
			w.exporter.serve(t, rawPod(t, load.serve))
			var busy, pool sync.WaitGroup
			var busyEnded atomic.Int32
			t.Cleanup(busy.Wait)
			for _, line := range []string{"never\n", "stream\n"} {
				conn := holdFrom(t, "127.0.0.1", w.egress)
				_, _ = io.WriteString(conn, line)
				busy.Go(func() { _, _ = io.Copy(io.Discard, conn); busyEnded.Add(1) })
			}
			ends := make([]time.Time, sessions)
			var outlived atomic.Int32 // sessions that the busy ones have outlived
			for i := range ends {
				conn := holdFrom(t, "127.0.0.1", w.egress)
				pool.Go(func() {
					if err := load.work(conn); errors.Is(err, os.ErrDeadlineExceeded) {
						t.Error("a session has stayed open")
					}
					if ends[i] = time.Now(); busyEnded.Load() == 0 {
						outlived.Add(1)
					}
				})
			}
			if c.stops != w.caller.cluster && c.callers > 0 {
				w.addReplica(t, c.stops)
			}
			w.nodes[c.stops].stop()
			pool.Wait()
			if n := load.unanswered.Load(); n > sessions/10 { // a statement can always begin at the very moment
				t.Errorf("%d of %d sessions were cut in a statement; at a random moment half are", n, sessions)
			}
			if n := outlived.Load(); n < sessions*4/5 {
				t.Errorf("a statement or a stream under way has outlived only %d of %d sessions", n, sessions)
			}
			if spread := slices.MaxFunc(ends, time.Time.Compare).Sub(slices.MinFunc(ends, time.Time.Compare)); spread < drain/20 {
				t.Errorf("all sessions have ended within %s", spread)
			}
		})
	}
}

// The caller's own drain is short, so only the exporter's deadline can spare them.
func TestAStoppingGatewaySparesTransactionsAndPipelines(t *testing.T) {
	t.Parallel()
	const drain, transaction = 24 * time.Second, 12 * time.Second
	w := newRuledWorld(t, dialled, func(cfg *gateway.Config) {
		if cfg.Cluster == "us-east" {
			cfg.Drain = drain
		}
	})
	w.exporter.serve(t, rawPod(t, new(statements).serve))
	var clients sync.WaitGroup
	stopped := make(chan struct{})
	for range 10 {
		open, piped := holdFrom(t, "127.0.0.1", w.egress), holdFrom(t, "127.0.0.1", w.egress)
		_, _ = open.SetDeadline(time.Now().Add(2*time.Minute)), piped.SetDeadline(time.Now().Add(2*time.Minute))
		clients.Go(func() {
			defer open.Close()
			begun := answersTo(open, "begin\n")
			<-stopped
			<-time.After(transaction)
			if begun+answersTo(open, "commit\n") != 2 {
				t.Error("a transaction was cut")
			}
		})
		clients.Go(func() {
			for n := 2; n == 2; <-time.After(900 * time.Millisecond) {
				if n = answersTo(piped, "incr\nwait\n"); n == 1 {
					t.Error("a pipeline was cut between its answers")
				}
			}
		})
	}
	w.addReplica(t, "us-east")
	close(stopped)
	w.exporter.stop()
	clients.Wait()
}

// answersTo sends lines at once, and counts their answers.
func answersTo(c net.Conn, lines string) int {
	_, _ = io.WriteString(c, lines)
	n, _ := io.ReadFull(c, make([]byte, strings.Count(lines, "\n")*len("done\n")))
	return n / len("done\n")
}

func TestAStuckGatewayIsUnreadyAtOnce(t *testing.T) {
	t.Parallel()
	n := startWith(t, identitytest.NewCA(t, domain), "eu-west", gateway.HurryWatchdog)
	n.publish(t, func(*table.Table) {})
	want := func(stuck bool) {
		await(t, "the watchdog's verdict", func() bool { return n.gw.Alive() != nil == stuck })
		if ready, why := n.gw.Available(); ready == stuck || n.gw.Report().Draining != stuck {
			t.Errorf("stuck is %t, but the gateway says %q, and reports Draining as %t", stuck, why, n.gw.Report().Draining)
		}
	}
	func() {
		n.gw.TableLock().Lock()
		defer n.gw.TableLock().Unlock()
		want(true)
	}()
	want(false)
}
