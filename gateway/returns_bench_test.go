//go:build bench

package gateway_test

import (
	"context"
	"database/sql"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lib/pq"
	"golang.org/x/time/rate"
)

// incident counts the calls that begin from 10 to 90 s after its onset.
type incident struct {
	onset      time.Duration // in runTime
	calls, bad atomic.Int64
}

func newIncident() *incident { return &incident{onset: runTime.now() + 15*time.Second} }

func (i *incident) age() time.Duration { return runTime.now() - i.onset }

func (i *incident) await(t *testing.T, age time.Duration) { linger(t.Context(), age-i.age()) }

// callers each make a call, and then rest, until the test ends.
func (i *incident) callers(t *testing.T, n int, rest time.Duration, call func(worker int) (good bool)) {
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	for worker := range n {
		all.Go(func() {
			for linger(t.Context(), rest*time.Duration(worker)/time.Duration(n)); t.Context().Err() == nil; linger(t.Context(), rest) {
				if age, good := i.age(), call(worker); age >= 10*time.Second && age < 90*time.Second {
					if i.calls.Add(1); !good {
						i.bad.Add(1)
					}
				}
			}
		})
	}
}

func (i *incident) wantAtMost(t *testing.T, percent int64) {
	t.Helper()
	i.await(t, 90*time.Second)
	bad, calls := i.bad.Load(), i.calls.Load()
	if t.Logf("%.1f %% of %d calls are bad", 100*float64(bad)/float64(calls), calls); calls == 0 || 100*bad > percent*calls {
		t.Errorf("want at most %d %%", percent)
	}
}

func TestBenchReturns(t *testing.T) {
	runTime.watch(t)
	together(t, map[string]func(*testing.T){
		"a smaller home": smallerHome, "a mended standby": mendedStandby, "PostgreSQL starts up": startingDatabase, "five logins a second": coldDatabase,
	}, func(t *testing.T, play func(*testing.T)) { play(t) })
}

// writes sends 20 POSTs a second to two pods, which answer 500 unless they serve.
func (i *incident) writes(t *testing.T, home, standby func() (serves bool)) {
	pod := func(serves func() bool) []string {
		p := illness{http: func(_ int64, w http.ResponseWriter, _ *http.Request) {
			if i.age() >= 0 && !serves() {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}}.start(t)
		p.ill.Store(true)
		return []string{p.address}
	}
	s := throughPair.importsWithoutStalls(t, httpExport{pods: pod(home), spare: pod(standby), degraded: byDefault})
	client := &http.Client{Transport: new(http.Transport)}
	t.Cleanup(client.CloseIdleConnections)
	i.callers(t, 20, time.Second, func(int) bool {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.address, strings.NewReader("x"))
		res, err := client.Do(req)
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	})
}

// perSecond allows that many events in a second of runTime.
func perSecond(n int) func() bool {
	limit, began := rate.NewLimiter(rate.Limit(n), n), time.Now()
	return func() bool { return limit.AllowN(began.Add(runTime.now()), 1) }
}

func smallerHome(t *testing.T) {
	i, hasRoom := newIncident(), perSecond(13)
	i.writes(t, func() bool { return i.age() > 12*time.Second && hasRoom() }, func() bool { return true })
	i.wantAtMost(t, 8)
}

func mendedStandby(t *testing.T) {
	const repair = 10 * time.Second
	var served atomic.Int64
	i := newIncident()
	i.writes(t, func() bool { return false }, func() bool { return i.age() > repair && served.Add(1) > 0 })
	withinRunTime(2*time.Minute, func() bool { return served.Load() >= 40 })
	if t.Logf("the standby has served 40 calls %s after its repair", i.age()-repair); i.age()-repair > 15*time.Second {
		t.Error("want 15 s")
	}
	i.wantAtMost(t, 19)
}

// postgres is a server that can be started again at its address.
type postgres struct {
	dir, address string
	process      *exec.Cmd
}

// postgresCommand runs one of Debian's programs, which refuse root.
func postgresCommand(t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program)
	if len(found) == 0 {
		t.Fatalf("%s is missing: run `apt-get install postgresql`", program)
	}
	args = append([]string{"--user", "--map-user=1000", "--map-group=1000", found[0]}, args...)
	return exec.CommandContext(context.WithoutCancel(t.Context()), "unshare", args...) //nolint:gosec // our own arguments
}

func startPostgres(t *testing.T, name string) *postgres {
	t.Helper()
	p := &postgres{dir: filepath.Join(t.TempDir(), name), address: unusedAddress(t).String()}
	p.run(t, "initdb", "--username", "postgres", "--auth", "trust", "--no-sync")
	p.start(t)
	t.Cleanup(p.stop)
	db := openPool(t, p.address)
	await(t, "PostgreSQL", func() bool { return db.PingContext(t.Context()) == nil })
	return p
}

func (p *postgres) run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := postgresCommand(t, program, append(args, "--pgdata", p.dir)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func (p *postgres) start(t *testing.T) {
	t.Helper()
	host, port, _ := net.SplitHostPort(p.address)
	p.process = postgresCommand(t, "postgres", "-D", p.dir, "-h", host, "-p", port, "-k", "", "-F", "-c", "hot_standby=off")
	if err := p.process.Start(); err != nil {
		t.Fatal(err)
	}
}

func (p *postgres) stop() { _, _ = p.process.Process.Signal(os.Interrupt), p.process.Wait() }

func openPool(t *testing.T, address string) *sql.DB {
	t.Helper()
	connector, err := pq.NewConnector("postgres://postgres@" + address + "/postgres?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// startingDatabase is down for 5 s, and then in recovery for a minute, in which it turns each login away.
func startingDatabase(t *testing.T) {
	home, standby := startPostgres(t, "p"), startPostgres(t, "r")
	s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{home.address}, spare: []string{standby.address}, appProtocol: "tcp", degraded: byDefault})
	i, pool := newIncident(), new(connectionPool)
	var sessions []*sql.DB
	for range len(pool) {
		sessions = append(sessions, openPool(t, s.address))
	}
	i.callers(t, len(pool), 600*time.Millisecond, func(worker int) bool {
		var name int32
		err := sessions[worker].QueryRowContext(context.Background(), "select ascii(right(current_setting('data_directory'), 1))").Scan(&name)
		pool[worker].Store(name)
		return err == nil
	})
	i.await(t, 0)
	home.stop()
	if err := os.WriteFile(filepath.Join(home.dir, "standby.signal"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	i.await(t, 5*time.Second)
	home.start(t)
	i.await(t, 65*time.Second)
	home.run(t, "pg_ctl", "promote")
	cured := i.age()
	if !withinRunTime(90*time.Second, pool.allAt('p')) {
		t.Error("the pool is still away")
	}
	t.Logf("the pool has taken %s from the cure", i.age()-cured)
	i.wantAtMost(t, 15)
}

// coldDatabase closes all connections for 5 s, and then all but five new ones a second. Its 40 clients test a connection before use.
func coldDatabase(t *testing.T) {
	i, logsIn := newIncident(), perSecond(5)
	var atHome atomic.Int32
	home := rawPod(t, func(c net.Conn) {
		if i.age() < 0 {
			go func() { i.await(t, 0); _ = c.Close() }()
		} else if i.age() < 5*time.Second || !logsIn() {
			return
		}
		atHome.Add(1)
		defer atHome.Add(-1)
		_, _ = io.Copy(c, c)
	})
	s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{home}, spare: databasePod(t, 'r', new(sync.RWMutex)), appProtocol: "tcp", degraded: byDefault})
	conns := make([]net.Conn, 40)
	i.callers(t, len(conns), 600*time.Millisecond, func(worker int) bool {
		if conns[worker] != nil && query(conns[worker]) != 0 {
			return true
		}
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.address)
		if conns[worker] = c; err != nil {
			return false
		}
		context.AfterFunc(t.Context(), func() { _ = c.Close() })
		return query(c) != 0
	})
	i.wantAtMost(t, 2)
	if n := int(atHome.Load()); n < len(conns) {
		t.Errorf("only %d connections are home", n)
	}
}
