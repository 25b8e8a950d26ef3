package mesh_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// database has a primary in us-east, a standby in us-west, and writers in all three clusters.
type database struct {
	*scene
	primary, standby *postgres
	writers          *writers
	// manifest is the policy as it was first applied.
	manifest string
}

// newDatabase applies the policy in us-east, so that it loses its author together with its primary.
func newDatabase(t *testing.T, rules string) *database {
	t.Helper()
	d := &database{scene: newSceneWith(t, func(m *mesh.Mesh) { m.StoreSize = 3 })}
	d.primary = d.startPostgres(t, "us-east", nil)
	_, err := d.primary.db.ExecContext(t.Context(), "CREATE TABLE orders (id bigint PRIMARY KEY)")
	noError(t, err)
	d.standby = d.startPostgres(t, "us-west", d.primary)
	d.manifest = "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n" +
		"metadata: {name: orders-db, namespace: shop, " + allowUnbound + "}\nspec: {targetRefs: [{name: orders-db}], " + rules + "}"
	noError(t, d.primary.cluster.Apply(t.Context(), d.manifest))
	d.kubectl(t, "us-east", "-n", "shop", "wait", "routingpolicy/orders-db", "--for=condition=Accepted")
	d.kubectl(t, "us-west", "-n", "shop", "wait", "serviceexport/orders-db", "--for=condition=Ready", "--timeout=1m") // it has read the policy
	d.writers = d.startWriters(t)
	d.writers.await(t, d.primary)
	return d
}

func newFencedDatabase(t *testing.T, fields string) *database {
	t.Helper()
	d := newDatabase(t, "active: {cluster: us-east, "+fields+"}")
	d.promote(t, "us-east", "shop/orders-db --to us-east") // it waits until the fence stands
	return d
}

func (s *scene) promote(t *testing.T, from, args string) {
	t.Helper()
	out, err := s.ctl(t, from, strings.Fields("promote --allow-unbound --timeout 2m "+args)...)
	if t.Logf("$ causewayctl promote %s\n%s", args, out); err != nil {
		t.Fatal(err)
	}
}

// overlap is how long after the standby's first write the old primary has acknowledged its last.
func (d *database) overlap() time.Duration {
	old := d.writers.by(d.primary, time.Time{})
	return old[len(old)-1].at.Sub(d.writers.by(d.standby, time.Time{})[0].at)
}

func TestPostgres(t *testing.T) {
	t.Parallel()
	t.Run("a planned switch loses no row", func(t *testing.T) {
		besideOthers(t)
		d := newFencedDatabase(t, "lease: 30s")
		d.refusesBadInput(t)
		d.survivesRestarts(t)
		d.switches(t)
	})
	t.Run("a partition leaves one writer", func(t *testing.T) {
		besideOthers(t)
		d := newFencedDatabase(t, "lease: 8s")
		d.partition(t, func() {
			d.promote(t, "eu-west", "shop/orders-db --to us-west --pause --adopt")
			d.standby.text(t, "SELECT pg_promote()")
			d.promote(t, "eu-west", "shop/orders-db --to us-west")
		})
		if late := d.overlap(); late > 0 {
			t.Errorf("the old primary has acknowledged a write %s after the new one's first", late)
		}
		d.kubectl(t, "us-east", "-n", "shop", "wait", "routingpolicy/orders-db", `--for=jsonpath={.status.conditions[?(@.type=="Accepted")].reason}=Superseded`)
		d.in("us-east").Fails(t, "promote shop/orders-db --to us-east", "has a superseded RoutingPolicy")
	})
	t.Run("a sync of the first manifest opens nothing", func(t *testing.T) {
		besideOthers(t)
		d := newFencedDatabase(t, "lease: 8s")
		syncs := d.keepApplying(t)
		d.promote(t, "us-east", "shop/orders-db --to us-west --pause")
		closed := time.Now()
		d.standby.text(t, "SELECT pg_promote()")
		d.promote(t, "us-east", "shop/orders-db --to us-west")
		d.writers.await(t, d.standby)
		for _, prune := range []bool{false, true} {
			if prune {
				d.kubectl(t, "us-east", "-n", "shop", "delete", "routingpolicy/orders-db", "--wait=false")
			}
			since, before := time.Now(), syncs.Load()
			eventually(t, time.Minute, func() string {
				if n, writes := syncs.Load()-before, len(d.writers.by(d.standby, since)); n < 10 || writes < 200 { // longer than the lease
					return fmt.Sprintf("%d syncs and %d writes", n, writes)
				}
				return ""
			})
			d.kubectl(t, "us-east", "-n", "shop", "wait", "routingpolicy/orders-db", `--for=jsonpath={.status.conditions[?(@.type=="Accepted")].reason}=StalePromotion`)
		}
		if late := d.writers.by(d.primary, closed); len(late) > 0 {
			t.Errorf("the old primary has acknowledged %d writes after it was closed", len(late))
		}
	})
	t.Run("without active it leaves two", func(t *testing.T) {
		besideOthers(t)
		d := newDatabase(t, "regions: [us-east, us-west]")
		d.partition(t, func() { d.standby.text(t, "SELECT pg_promote()") })
		if d.overlap() <= 0 {
			t.Error("the old primary took no write beside the new one, so this test cannot see two writers")
		}
	})
}

// keepApplying applies the first manifest every second until the test ends, client-side and server-side in turn. It
// counts the runs that succeed; one that meets a deletion does not.
func (d *database) keepApplying(t *testing.T) *atomic.Int32 {
	var syncs atomic.Int32
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		modes := [][]string{{"apply", "-f", "-"}, {"apply", "--server-side", "--force-conflicts", "-f", "-"}}
		for tick := time.Tick(time.Second); t.Context().Err() == nil; <-tick {
			if _, err := d.primary.cluster.Kubectl(t.Context(), strings.NewReader(d.manifest), modes[syncs.Load()%2]...); err == nil {
				syncs.Add(1)
			}
		}
	})
	return &syncs
}

// partition cuts the primary's cluster off, lets the standby take over, and heals the network.
func (d *database) partition(t *testing.T, takeOver func()) {
	noError(t, d.primary.cluster.Isolate(true))
	takeOver()
	d.writers.await(t, d.standby)
	noError(t, d.primary.cluster.Isolate(false))
	eventually(t, time.Minute, func() string {
		if out, err := d.ctl(t, "us-east", "status"); err != nil || !strings.Contains(out, "Policy store: Connected") || strings.Count(out, "Reachable") < 3 {
			return out
		}
		return ""
	})
	since := time.Now()
	eventually(t, time.Minute, func() string {
		if n := len(d.writers.by(d.standby, since)) + len(d.writers.by(d.primary, since)); n < 200 {
			return fmt.Sprintf("%d writes since the healing", n)
		}
		return ""
	})
}

func (d *database) refusesBadInput(t *testing.T) {
	d.in("us-east").Fails(t, "promote shop/orders-db --to mars", `no member is called "mars"`)
	d.in("us-east").Fails(t, "promote shop/orders-db --to eu-west", "eu-west does not export shop/orders-db")
	d.in("us-east").Fails(t, "promote shop/checkout --to us-west", "has no active cluster")
	d.in("eu-west").Fails(t, "promote shop/orders-db --to us-west", "belongs to us-east")
	d.in("eu-west").Fails(t, "drain cluster us-east", "causewayctl promote shop/orders-db")
	d.in("eu-west").Fails(t, "simulate --lose cluster=us-east", "causewayctl promote")
	patch := []string{"-n", "shop", "patch", "routingpolicy", "orders-db", "--type=merge", "-p"}
	if _, err := d.primary.cluster.Kubectl(t.Context(), nil, append(patch, `{"spec":{"regions":["us-east"]}}`)...); !strings.Contains(story.Trouble(err), "excludes regions") {
		t.Errorf("active beside an order: %v", err)
	}

	awaitReady := func(ready bool, want string) {
		d.standby.pod.SetReady(ready)
		eventually(t, time.Minute, func() string {
			if out, _ := d.ctl(t, "us-east", "explain", "--verbose", "shop/orders-db"); !strings.Contains(out, "NotActive") || !strings.Contains(out, want+" endpoints ready (us-west") {
				return out
			}
			return ""
		})
	}
	awaitReady(false, "0 of 1")
	d.kubectl(t, "us-east", append(patch, `{"spec":{"active":{"cluster":"us-west","promotion":2}}}`)...)
	d.kubectl(t, "us-east", "-n", "shop", "wait", "routingpolicy/orders-db", `--for=jsonpath={.status.conditions[?(@.type=="Accepted")].reason}=NotPromoted`)
	awaitReady(true, "1 of 1") // the refused edit stays in the spec: survivesRestarts shows that it promotes nothing
}

// survivesRestarts kills the active cluster's leader and a member of the store. The gateways' lease, and a
// session that was open, must outlast both.
func (d *database) survivesRestarts(t *testing.T) {
	client := mesh.NewClient(d.world.Clusters["eu-west"], "shop", "orders-db")
	go client.Run(t.Context())
	db := openSQL(t, client.Dial)
	defer func() { _ = db.Close() }()
	eventually(t, time.Minute, func() string { return story.Trouble(db.PingContext(t.Context())) })
	session, err := db.Conn(t.Context())
	noError(t, err)
	defer func() { _ = session.Close() }()

	d.leader(t, "us-east").Kill()
	d.StoreMembers[0].Kill()
	for end := time.Now().Add(35 * time.Second); time.Now().Before(end); { // longer than the lease
		_, err := session.ExecContext(t.Context(), "SELECT pg_sleep(0.5)")
		noError(t, err)
	}
}

func (d *database) switches(t *testing.T) {
	d.promote(t, "us-east", "shop/orders-db --to us-west --pause")
	end := d.primary.text(t, "SELECT pg_current_wal_lsn()")
	eventually(t, time.Minute, func() string {
		if d.standby.text(t, "SELECT pg_last_wal_replay_lsn() >= '"+end+"'") != "true" {
			return "the standby lags"
		}
		return ""
	})
	d.standby.text(t, "SELECT pg_promote()")
	d.promote(t, "us-east", "shop/orders-db --to us-west")
	d.writers.await(t, d.standby)
	d.writers.stop()

	rows := d.standby.text(t, "SELECT ',' || string_agg(id::text, ',') || ',' FROM orders")
	for _, w := range d.writers.done {
		if !strings.Contains(rows, fmt.Sprintf(",%d,", w.id)) {
			t.Errorf("row %d, which %s has acknowledged, is lost", w.id, w.server)
		}
	}
	t.Logf("%d acknowledged rows", len(d.writers.done))
	d.in("us-east").Fails(t, "rollout undo orders-db -n shop --to-generation 1", "causewayctl promote")
}
