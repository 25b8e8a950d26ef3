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
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/polltest"
)

var previousGateway = flag.String("previous-gateway", "", "the causeway-gateway that TestBenchRollout compares with")

// poolCounts are what a pool's connections have met.
type poolCounts struct {
	statements, cut, aborted, idleClosed atomic.Int64
}

// TestBenchRollout replaces the four gateways between a pool in eu-west and PostgreSQL in us-east.
func TestBenchRollout(t *testing.T) {
	s := newScene(t)
	_, err := s.startPostgres(t, "us-east", nil).db.ExecContext(t.Context(), "CREATE TABLE orders (id serial)")
	noError(t, err)
	// The exporter goes first, so that each connection ends between two gateways of the version that is replaced.
	rollOut := func() { s.replaceAll(t, "us-east"); s.replaceAll(t, "eu-west") }
	s.Amend = func(c *testbed.Command) { c.Path, c.Grace = *previousGateway, time.Minute }
	rollOut()
	s.Amend = func(c *testbed.Command) { c.Grace = time.Minute }
	cut := map[string]int64{}
	for _, version := range []string{"previous", "current"} {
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
		rollOut()
		stop()
		pool.Wait()
		cut[version] = counts.cut.Load()
		fmt.Printf("rollout_%[1]s_statements %[2]d statements\nrollout_%[1]s_cut %[3]d statements\nrollout_%[1]s_aborted %[4]d transactions\nrollout_%[1]s_closed_idle %[5]d connections\n",
			version, counts.statements.Load(), cut[version], counts.aborted.Load(), counts.idleClosed.Load())
	}
	if cut["previous"] == 0 || cut["current"]*10 > cut["previous"] {
		t.Errorf("missed: at most a tenth of the previous version's statements may be cut: %v", cut)
	}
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
