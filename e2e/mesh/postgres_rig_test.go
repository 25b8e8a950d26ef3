package mesh_test

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lib/pq"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

const postgresService = `apiVersion: v1
kind: Service
metadata: {name: orders-db, namespace: shop}
spec: {selector: {app: orders-db}, ports: [{name: sql, port: 5432}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: orders-db, namespace: shop}
`

// postgres is one server in a pod. Its methods bypass Causeway, as an administrator does.
type postgres struct {
	cluster *testbed.Cluster
	dir     string
	pod     *testbed.Pod
	db      *sql.DB
}

// unprivileged are the arguments of unshare that run one of Debian's PostgreSQL programs, which refuse root.
func unprivileged(t *testing.T, program string, args ...string) []string {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program)
	if len(found) == 0 {
		t.Fatalf("%s is missing: run `apt-get install postgresql`", program)
	}
	return append([]string{"--user", "--map-user=1000", "--map-group=1000", found[len(found)-1]}, args...)
}

// startPostgres starts a primary, or a standby that streams from one.
func (s *scene) startPostgres(t *testing.T, cluster string, primary *postgres) *postgres {
	t.Helper()
	c := s.world.Clusters[cluster]
	p := &postgres{cluster: c, dir: filepath.Join(t.TempDir(), "data")}
	create := unprivileged(t, "initdb", "--pgdata", p.dir, "--username", "postgres", "--auth", "trust", "--no-sync")
	if primary != nil {
		create = unprivileged(t, "pg_basebackup", "--pgdata", p.dir, "--username", "postgres", "--host", primary.pod.Spec.Addr.String(),
			"--write-recovery-conf", "--checkpoint", "fast", "--no-sync")
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "unshare", create...) //nolint:gosec // our own arguments
	cmd.Stdout, cmd.Stderr = &out, &out
	noError(t, c.Site.Start(cmd))
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %v\n%s", create, err, &out)
	}
	noError(t, os.WriteFile(filepath.Join(p.dir, "pg_hba.conf"), []byte("host all all all trust\nhost replication all all trust\n"), 0o600))
	addr := c.Site.PodAddr(50)
	var err error
	p.pod, err = c.StartPodProcess(t.Context(),
		testbed.PodSpec{Namespace: "shop", Name: "orders-db", Labels: map[string]string{"app": "orders-db"}, Addr: addr, Ports: map[string]uint16{"sql": 5432}},
		testbed.Command{Path: "unshare", Args: unprivileged(t, "postgres", "-D", p.dir, "-h", addr.String(), "-k", "", "-F", "-c", "shared_buffers=16MB")})
	noError(t, err)
	p.db = openSQL(t, func(ctx context.Context) (net.Conn, error) { return c.Site.Dial(ctx, "tcp", addr.String()+":5432") })
	t.Cleanup(func() { _ = p.db.Close(); p.pod.Process.Stop() })
	eventually(t, time.Minute, func() string { return story.Trouble(p.db.PingContext(t.Context())) })
	noError(t, p.pod.AwaitReady(t.Context()))
	noError(t, c.Apply(t.Context(), postgresService))
	return p
}

func (p *postgres) text(t *testing.T, query string) (answer string) {
	t.Helper()
	noError(t, p.db.QueryRowContext(t.Context(), query).Scan(&answer))
	return answer
}

// sqlDialer is a pq.Dialer that ignores the address.
type sqlDialer func(context.Context) (net.Conn, error)

func (d sqlDialer) Dial(_, _ string) (net.Conn, error) { return d(context.Background()) }

func (d sqlDialer) DialTimeout(_, _ string, _ time.Duration) (net.Conn, error) { return d.Dial("", "") }

func openSQL(t *testing.T, dial sqlDialer) *sql.DB {
	t.Helper()
	connector, err := pq.NewConnector("host=orders-db user=postgres dbname=postgres sslmode=disable")
	noError(t, err)
	connector.Dialer(dial)
	return sql.OpenDB(connector)
}

// write is a row that a server has acknowledged.
type write struct {
	id     int64
	server string // its pod's address
	at     time.Time
}

// writers insert rows through Causeway from several clusters, each on a connection that it keeps for as long as it works.
type writers struct {
	stop func()
	next atomic.Int64

	mu   sync.Mutex
	done []write
}

func (s *scene) startWriters(t *testing.T) *writers {
	t.Helper()
	return s.startWritersIn(t, slices.Collect(maps.Keys(s.world.Clusters))...)
}

func (s *scene) startWritersIn(t *testing.T, clusters ...string) *writers {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	w := &writers{stop: func() { cancel(); wg.Wait() }}
	t.Cleanup(w.stop)
	for _, name := range clusters {
		client := mesh.NewClient(s.world.Clusters[name], "shop", "orders-db")
		db := openSQL(t, func(context.Context) (net.Conn, error) {
			conn, err := client.Dial(ctx)
			if err == nil {
				context.AfterFunc(ctx, func() { _ = conn.Close() })
			}
			return conn, err
		})
		wg.Go(func() { client.Run(ctx) })
		wg.Go(func() { w.run(ctx, db) })
	}
	return w
}

func (w *writers) run(ctx context.Context, db *sql.DB) {
	defer func() { _ = db.Close() }()
	for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
		one := write{id: w.next.Add(1)}
		query := fmt.Sprintf("INSERT INTO orders VALUES (%d) RETURNING host(inet_server_addr())", one.id) //nolint:gosec // a number; a parameter costs a round trip
		if db.QueryRowContext(context.WithoutCancel(ctx), query).Scan(&one.server) == nil {
			one.at = time.Now()
			w.mu.Lock()
			w.done = append(w.done, one)
			w.mu.Unlock()
		}
	}
}

// by are the writes that a server has acknowledged since a moment.
func (w *writers) by(p *postgres, since time.Time) []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.done), func(one write) bool { return one.server != p.pod.Spec.Addr.String() || one.at.Before(since) })
}

// await waits until a server has acknowledged some more writes.
func (w *writers) await(t *testing.T, p *postgres) {
	t.Helper()
	since := time.Now()
	eventually(t, time.Minute, func() string {
		if n := len(w.by(p, since)); n < 40 {
			return fmt.Sprintf("%s has acknowledged %d writes", p.cluster.Name, n)
		}
		return ""
	})
}
