//go:build bench

package gateway_test

import (
	"context"
	"database/sql"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lib/pq"
	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway"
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
		"a home that sheds": sheddingHome, "a pooler hangs on queries": hangingPooler, "workers that never pause": busyWorkers,
	}, func(t *testing.T, play func(*testing.T)) { play(t) })
	t.Run("two gateways and a mended standby", twentyMendedStandbys)
}

// writes sends 20 POSTs a second to two pods, which tell their status.
func (i *incident) writes(t *testing.T, home, standby func() (status int)) {
	s, client := i.service(t, home, standby), newCaller(t)
	i.callers(t, 20, time.Second, func(int) bool { return client(http.MethodPost, s.address) })
}

func (i *incident) service(t *testing.T, home, standby func() (status int)) *httpImport {
	t.Helper()
	pod := func(status func() int) []string {
		p := illness{http: func(_ int64, w http.ResponseWriter, _ *http.Request) {
			if i.age() >= 0 {
				w.WriteHeader(status())
			}
		}}.start(t)
		p.ill.Store(true)
		return []string{p.address}
	}
	return throughPair.importsWithoutStalls(t, httpExport{pods: pod(home), spare: pod(standby), degraded: byDefault})
}

func newCaller(t *testing.T) func(method, address string) (good bool) {
	client := &http.Client{Transport: new(http.Transport)}
	t.Cleanup(client.CloseIdleConnections)
	return func(method, address string) bool {
		req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+address, http.NoBody)
		res, err := client.Do(req)
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	}
}

// okIf is 200, or else 500.
func okIf(serves bool) int {
	if serves {
		return http.StatusOK
	}
	return http.StatusInternalServerError
}

// perSecond allows that many events in a second of runTime.
func perSecond(n int) func() bool {
	limit, began := rate.NewLimiter(rate.Limit(n), n), time.Now()
	return func() bool { return limit.AllowN(began.Add(runTime.now()), 1) }
}

func smallerHome(t *testing.T) {
	i, hasRoom := newIncident(), perSecond(13)
	i.writes(t, func() int { return okIf(i.age() > 12*time.Second && hasRoom()) }, func() int { return http.StatusOK })
	i.wantAtMost(t, 8)
}

func sheddingHome(t *testing.T) {
	i, hasRoom := newIncident(), perSecond(13)
	i.writes(t, func() int {
		if i.age() > 12*time.Second && !hasRoom() {
			return http.StatusTooManyRequests
		}
		return okIf(i.age() > 12*time.Second)
	}, func() int { return http.StatusOK })
	i.wantAtMost(t, 10)
}

// twentyMendedStandbys plays 20 services side by side. Each has 10 calls a second, 3 of them POSTs, through two gateways.
// It counts the minute that begins 15 s after the standby's repair.
func twentyMendedStandbys(t *testing.T) {
	type run struct {
		gateways   [2]*httpImport
		repair     time.Duration
		calls, bad atomic.Int64
	}
	i, runs := &incident{onset: runTime.now() + 40*time.Second}, make([]run, 20)
	for n := range runs {
		r, client := &runs[n], newCaller(t)
		r.repair = 6*time.Second + 9*time.Second*time.Duration(n)/19
		s := i.service(t, func() int { return okIf(false) }, func() int { return okIf(i.age() > r.repair) })
		r.gateways = [2]*httpImport{s, s.secondGateway()}
		i.callers(t, 1, degraded.PoolEvery, func(int) bool {
			gateway.ExchangeCounts(r.gateways[0].consumer.gw, r.gateways[1].consumer.gw)
			return true
		})
		i.callers(t, 10, time.Second, func(worker int) bool {
			method, since := [...]string{http.MethodGet, http.MethodPost, http.MethodGet}[worker%3], i.age()-r.repair
			good := client(method, r.gateways[rand.IntN(2)].address) //nolint:gosec // as a Service balances
			if since >= 15*time.Second && since < 75*time.Second {
				if r.calls.Add(1); !good {
					r.bad.Add(1)
				}
			}
			return good
		})
	}
	i.await(t, 90*time.Second)
	worst := 0.0
	for n := range runs {
		worst = max(worst, 100*float64(runs[n].bad.Load())/float64(runs[n].calls.Load()))
	}
	if t.Logf("%.1f %% of the calls are bad in the worst run", worst); !(worst <= 5) {
		t.Error("want at most 5 %")
	}
}

func mendedStandby(t *testing.T) {
	const repair = 10 * time.Second
	var served atomic.Int64
	i := newIncident()
	i.writes(t, func() int { return okIf(false) }, func() int { return okIf(i.age() > repair && served.Add(1) > 0) })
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

// restartingPod closes its connections at the onset, and new ones for 5 s. After that it answers what answers says.
func (i *incident) restartingPod(t *testing.T, answers func(query int) bool) []string {
	t.Helper()
	return []string{rawPod(t, func(c net.Conn) {
		if i.age() < 0 {
			go func() { i.await(t, 0); _ = c.Close() }()
		} else if i.age() < 5*time.Second {
			return
		}
		for n, b := 0, make([]byte, 1); ; n++ {
			if _, err := c.Read(b); err != nil {
				return
			}
			if i.age() >= 0 && !answers(n) {
				<-t.Context().Done()
			}
			_, _ = c.Write([]byte("p"))
		}
	})}
}

// sessions are workers that each log in with a first query, and replace their connection after a failure.
func (i *incident) sessions(t *testing.T, address string, rest time.Duration) *connectionPool {
	t.Helper()
	pool := new(connectionPool)
	conns := make([]net.Conn, len(pool))
	i.callers(t, len(pool), rest, func(worker int) bool {
		if conns[worker] == nil {
			c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
			if err != nil {
				return false
			}
			context.AfterFunc(t.Context(), func() { _ = c.Close() })
			conns[worker], _ = c, query(c)
		}
		name := query(conns[worker])
		if pool[worker].Store(int32(name)); name == 0 {
			_, conns[worker] = conns[worker].Close(), nil
		}
		return name != 0
	})
	return pool
}

// hangingPooler restarts, and then answers only the login of each connection.
func hangingPooler(t *testing.T) {
	i := newIncident()
	home := i.restartingPod(t, func(query int) bool { return query == 0 })
	s := throughPair.importsWithoutStalls(t, httpExport{pods: home, spare: databasePod(t, 'r', new(sync.RWMutex)), appProtocol: "tcp", degraded: byDefault})
	i.sessions(t, s.address, 600*time.Millisecond)
	i.wantAtMost(t, 10)
}

// busyWorkers rest for 20 ms between queries. The connection drain is 15 s.
func busyWorkers(t *testing.T) {
	i := newIncident()
	s := throughPair.importsWithoutStalls(t, httpExport{pods: i.restartingPod(t, func(int) bool { return true }), spare: databasePod(t, 'r', new(sync.RWMutex)),
		appProtocol: "tcp", degraded: byDefault, configure: func(c *gateway.Config) { c.ConnectionDrain = 15 * time.Second }})
	pool := i.sessions(t, s.address, 20*time.Millisecond)
	i.await(t, 0)
	if !withinRunTime(5*time.Second, pool.allAt('r')) || !withinRunTime(2*time.Minute, pool.allAt('p')) {
		t.Error("the workers have not left, or are still away")
	}
	t.Logf("all are home %s after the cure", i.age()-5*time.Second)
	i.wantAtMost(t, 1)
}
