//go:build bench

package mesh_test

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/stateful"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// Clients write from writing. Before each fault, the members in leading lead.
const writing, leading = "eu-west", "us-east"

// statefulBench has each system twice: through the gateways, followed by its control on direct connections.
type statefulBench []*stretched

// TestBenchStateful runs the samples of config/samples/stretched and their controls at the same time, on the same links.
func TestBenchStateful(t *testing.T) {
	s := newSceneIn(t, testbed.DefaultConfig(), func(m *mesh.Mesh) {
		m.Amend = func(c *testbed.Command) { c.Grace = time.Minute }
	})
	s.world.WAN.Capture(nil)
	s.relays(t, "us-west")
	policy, err := os.ReadFile("../../config/samples/stretched/author/routingpolicy.yaml")
	noError(t, err)
	noError(t, s.world.Clusters[writing].Apply(t.Context(), string(policy)))
	b := startStretched(t, s)

	t.Run("calm", func(t *testing.T) {
		got, ratio := b.during(t, func() { time.Sleep(15 * time.Second) }), 0.0
		for i := 0; i < len(got); i += 2 {
			ratio = max(ratio, got[i].Commit.Seconds()/got[i+1].Commit.Seconds())
		}
		atMost(t, "stateful_commit_ratio", ratio, "x", 1.05)
	})
	t.Run("rollout", func(t *testing.T) {
		got := b.during(t, func() {
			for _, cluster := range stateful.Clusters() {
				for n := mesh.Replicas; n > 0; n-- {
					noError(t, s.ReplaceGateway(t.Context(), s.world.Clusters[cluster], n))
				}
			}
		})
		var stall, elections float64
		for i := 0; i < len(got); i += 2 {
			stall, elections = max(stall, got[i].Stall.Seconds()), elections+float64(got[i].elections)
		}
		atMost(t, "stateful_rollout_elections", elections, "elections", 0)
		atMost(t, "stateful_rollout_stall_s", stall, "s", 1)
	})
	cut := func(d time.Duration, peers ...string) func(*testing.T) {
		return func(t *testing.T) {
			b.during(t, func() {
				for _, peer := range peers {
					s.link(t, leading+"<>"+peer+" down")
				}
				time.Sleep(d)
				for _, peer := range peers {
					s.link(t, leading+"<>"+peer+" clear")
				}
			})
		}
	}
	t.Run("pause", cut(2*time.Second, writing))
	t.Run("cut", cut(30*time.Second, writing))
	t.Run("loss", cut(time.Minute, writing, "us-west"))

	lost := 0
	for _, x := range b {
		x.await(t, func(ctx context.Context) error {
			n, err := x.Lost(ctx)
			if err == nil {
				t.Logf("%s has lost %d of %d acknowledged writes", x, n, x.Since(time.Time{}).Acknowledged)
			}
			if !x.direct {
				lost += n
			}
			return err
		})
	}
	atMost(t, "stateful_lost_writes", float64(lost), "writes", 0)
}

func atMost(t *testing.T, name string, got float64, unit string, most float64) {
	t.Helper()
	if fmt.Printf("%s %.3g %s\n", name, got, unit); got > most {
		t.Errorf("missed: %s, at most %v is wanted", name, most)
	}
}

func startStretched(t *testing.T, s *scene) (b statefulBench) {
	t.Helper()
	for i, system := range stateful.Systems() {
		for _, direct := range []bool{false, true} {
			x := &stretched{scene: s, system: i, direct: direct}
			var err error
			x.Client, err = system.Open(x.dialFrom(writing))
			noError(t, err)
			t.Cleanup(func() { _ = x.Client.Close() })
			b = append(b, x)
		}
	}
	others, databases := b[:len(b)-2], b[len(b)-2:]
	for _, cluster := range stateful.Clusters() {
		proxyPods(t, s.world.Clusters[cluster])
		for _, x := range others {
			x.start(t, cluster)
		}
	}
	for _, x := range others { // Patroni exits if it cannot reach etcd at its start, and no kubelet starts it again here
		x.await(t, x.Client.Prepare)
	}
	for i, role := range []string{`"leader"`, `"sync_standby"`, `"replica"`} { // the order of their start gives both the same roles
		for _, x := range databases {
			x.start(t, stateful.Clusters()[i])
		}
		for _, x := range databases {
			x.await(t, func(context.Context) error {
				if page := s.page(t, leading, netip.AddrPortFrom(x.podAddr(x.system, leading), 8008).String(), "/cluster"); !strings.Contains(page, role) {
					return fmt.Errorf("no %s in %s", role, page)
				}
				return nil
			})
		}
	}
	for _, x := range b {
		x.await(t, x.Client.Prepare)
		go x.Run(t.Context())
	}
	return b
}

func (x *stretched) await(t *testing.T, try func(context.Context) error) {
	t.Helper()
	eventually(t, 3*time.Minute, func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := try(ctx); err != nil {
			time.Sleep(500 * time.Millisecond)
			return fmt.Sprintf("%s: %v", x, err)
		}
		return ""
	})
}

// settle waits until all writes have succeeded for a while, and returns the leaders.
func (b statefulBench) settle(t *testing.T) []stateful.Leader {
	t.Helper()
	const period = 5 * time.Second
	time.Sleep(period)
	leaders := make([]stateful.Leader, len(b))
	for i, x := range b {
		x.await(t, func(ctx context.Context) (err error) {
			if s := x.Since(time.Now().Add(-period)); s.Failed > 0 || s.Stall > time.Second {
				return fmt.Errorf("writes have not recovered: %+v", s)
			}
			leaders[i], err = x.Client.Leader(ctx)
			return err
		})
	}
	return leaders
}

type leaderMover interface {
	MoveLeader(ctx context.Context, from, to string) error
}

type statefulOutcome struct {
	stateful.Summary
	elections uint64
}

// during prints and returns what the writers see from the start of a fault until all have recovered.
func (b statefulBench) during(t *testing.T, fault func()) (got []statefulOutcome) {
	t.Helper()
	for _, x := range b {
		x.await(t, func(ctx context.Context) error {
			leader, err := x.Client.Leader(ctx)
			if mover, ok := x.Client.(leaderMover); ok && err == nil && leader.Cluster != leading {
				return fmt.Errorf("%s leads. %s", leader.Cluster, story.Trouble(mover.MoveLeader(ctx, leader.Cluster, leading)))
			}
			return err
		})
	}
	before := b.settle(t)
	began := time.Now()
	fault()
	for i, after := range b.settle(t) {
		o := statefulOutcome{b[i].Since(began), after.Term - before[i].Term}
		if after != before[i] {
			o.elections = max(1, o.elections)
		}
		t.Logf("%-25s %-14s stall %5.2f s, %4d of %4d failed, commit %v, %d elections, led by %s, then %s. %.80s", t.Name(), b[i], o.Stall.Seconds(),
			o.Failed, o.Failed+o.Acknowledged, o.Commit.Round(100*time.Microsecond), o.elections, before[i].Cluster, after.Cluster, o.LastError)
		got = append(got, o)
	}
	return got
}
