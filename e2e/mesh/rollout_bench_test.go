//go:build bench

package mesh_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	rand "math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var previousBin = flag.String("previous", "", "the directory with the programs of the release that benchmarks compare with")

// runPrevious makes a command that of the previous release.
func runPrevious(c *testbed.Command) { c.Path = filepath.Join(*previousBin, filepath.Base(c.Path)) }

// poolCounts are what a pool's connections have met.
type poolCounts struct {
	statements, cut, aborted, idleClosed atomic.Int64
}

// TestBenchRollout replaces the four gateways between a pool in eu-west and PostgreSQL in us-east. Then it drains that region.
func TestBenchRollout(t *testing.T) {
	s := newScene(t)
	start := func(cluster string) *postgres {
		p := s.startPostgres(t, cluster, nil)
		_, err := p.db.ExecContext(t.Context(), "CREATE TABLE orders (id serial)")
		noError(t, err)
		return p
	}
	east := start("us-east")
	// The exporter goes first, so that each connection ends between two gateways of the version that is replaced.
	rollOut := func() { s.replaceAll(t, "us-east"); s.replaceAll(t, "eu-west") }
	s.Amend = func(c *testbed.Command) { runPrevious(c); c.Grace = time.Minute }
	rollOut()
	s.Amend = func(c *testbed.Command) { c.Grace = time.Minute }
	previous, current := s.underPool(t, "rollout_previous", rollOut).cut.Load(), s.underPool(t, "rollout_current", rollOut).cut.Load()
	if current*10 > previous {
		t.Errorf("missed: %d statements are cut, want at most a tenth of the previous release's %d", current, previous)
	}

	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n"+
		"metadata: {name: orders-db, namespace: shop}\nspec: {targetRefs: [{name: orders-db}], regions: [us-east, us-west]}"))
	s.kubectl(t, "eu-west", "-n", "shop", "wait", "routingpolicy/orders-db", "--for=condition=Published")
	west := start("us-west")
	drained := s.underPool(t, "drain", func() {
		if out, err := s.ctl(t, "eu-west", strings.Fields("drain region us-east --ramp 5s --close-after 5s --wait --timeout 2m")...); err != nil {
			t.Fatal(err, out)
		}
		east.pod.Process.Kill()
		polltest.Await(t, "rows in us-west", func() bool { return west.text(t, "SELECT count(*) > 200 FROM orders") == "true" })
	})
	if aborted := drained.aborted.Load(); aborted > 0 {
		t.Errorf("missed: the drain has aborted %d transactions", aborted)
	}
}

// underPool keeps 20 connections busy during an act, and prints and returns what they met.
func (s *scene) underPool(t *testing.T, name string, act func()) *poolCounts {
	var counts poolCounts
	ctx, stop := context.WithCancel(t.Context())
	client := mesh.NewClient(s.world.Clusters["eu-west"], "shop", "orders-db")
	var pool sync.WaitGroup
	t.Cleanup(pool.Wait)
	pool.Go(func() { client.Run(ctx) })
	for range 20 {
		pool.Go(func() {
			for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
				counts.useConnection(ctx, t, client)
			}
		})
	}
	polltest.Await(t, "a working pool", func() bool { return counts.statements.Load() > 200 })
	act()
	stop()
	pool.Wait()
	fmt.Printf("%[1]s_statements %[2]d statements\n%[1]s_cut %[3]d statements\n%[1]s_aborted %[4]d transactions\n%[1]s_closed_idle %[5]d connections\n",
		name, counts.statements.Load(), counts.cut.Load(), counts.aborted.Load(), counts.idleClosed.Load())
	return &counts
}

// useConnection runs transactions on one connection until that ends. It rests four times as long as it works, on average.
func (p *poolCounts) useConnection(ctx context.Context, t *testing.T, client *mesh.Client) {
	socket, err := client.Dial(ctx)
	if err != nil {
		return
	}
	defer func() { _ = socket.Close() }()
	db := openSQL(t, func(context.Context) (net.Conn, error) { return socket, nil })
	defer func() { _ = db.Close() }()
	conn, err := db.Conn(ctx)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	// rests says whether the connection is still open after a time, in which the server has nothing to say.
	rests := func(d time.Duration) bool {
		_ = socket.SetReadDeadline(time.Now().Add(d + time.Millisecond))
		_, err := socket.Read(make([]byte, 1))
		_ = socket.SetReadDeadline(time.Now().Add(time.Minute))
		return errors.Is(err, os.ErrDeadlineExceeded)
	}
	for ctx.Err() == nil {
		began := time.Now()
		for _, statement := range []string{"BEGIN", "INSERT INTO orders DEFAULT VALUES", "COMMIT"} {
			p.statements.Add(1)
			_, err := conn.ExecContext(context.WithoutCancel(ctx), statement)
			if err != nil {
				p.cut.Add(1)
			}
			if err != nil || statement != "COMMIT" && !rests(5*time.Millisecond) {
				p.aborted.Add(1)
				return
			}
		}
		if !rests(rand.N(8 * time.Since(began))) {
			p.idleClosed.Add(1)
			return
		}
	}
}
