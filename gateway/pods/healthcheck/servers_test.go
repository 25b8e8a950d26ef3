//go:build databases

package healthcheck_test

import (
	"database/sql"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// These tests run in network and mount namespaces of their own, with the servers of hack/databases.sh and Debian's PostgreSQL.

const databases = "../../../bin/databases/bin/"

// server is a database process. MySQL never blocks 127.0.0.1, so all listen at another address of the loopback interface.
type server struct {
	*exec.Cmd
	at  *net.TCPAddr
	log string
}

const serverIP = "192.0.2.1"

func run(t *testing.T, command ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil { //nolint:gosec // the test's own
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
}

// start runs a server, and waits until it passes a check.
func start(t *testing.T, port int, check federation.HealthCheck, command ...string) *server {
	t.Helper()
	s := &server{Cmd: exec.CommandContext(t.Context(), command[0], command[1:]...), at: &net.TCPAddr{IP: net.ParseIP(serverIP), Port: port}} //nolint:gosec // the test's own
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	if s.Stdout, s.Stderr, s.log = log, log, log.Name(); s.Start() != nil {
		t.Fatalf("%s does not start", command[0])
	}
	t.Cleanup(func() { _, _ = s.Wait(), log.Close() })
	polltest.Await(t, "the server", func() bool { return healthcheck.Run(t.Context(), served(check), s.at.String()) == nil })
	return s
}

func (s *server) logged() string {
	text, _ := os.ReadFile(s.log)
	return string(text)
}

// endures sends 1,000 checks, which must leave the server's log as it is. A frozen server then fails, and passes after its thaw.
func (s *server) endures(t *testing.T, check federation.HealthCheck) {
	t.Helper()
	before := s.logged()
	for i := 0; i < 1000 && !t.Failed(); i++ {
		expect(t, served(check), s.at, "")
	}
	if added := strings.TrimPrefix(s.logged(), before); added != "" {
		t.Errorf("the checks have left a log:\n%.500s", added)
	}
	check.Interval = time.Second
	_ = s.Process.Signal(syscall.SIGSTOP)
	polltest.Await(t, "a failure", func() bool { return healthcheck.Run(t.Context(), served(check), s.at.String()) != nil })
	expect(t, served(check), s.at, "no answer within 1s")
	hasty := check
	hasty.Interval = 10 * time.Millisecond
	for range 30 { // more than MySQL's max_connect_errors
		expect(t, served(hasty), s.at, "no answer within 10ms")
	}
	_ = s.Process.Signal(syscall.SIGCONT)
	expect(t, served(check), s.at, "")
}

func TestRealPostgreSQL(t *testing.T) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(found) == 0 {
		t.Fatal("PostgreSQL is missing: run hack/debian.sh postgresql")
	}
	unprivileged := func(program string, args ...string) []string {
		return append([]string{"unshare", "--user", "--map-user=1000", "--map-group=1000", filepath.Join(found[len(found)-1], program)}, args...)
	}
	check := federation.HealthCheck{Protocol: federation.CheckPostgreSQL}
	for i, c := range []struct{ ssl, rule string }{
		{"off", "host all all all scram-sha-256"},
		{"on", "hostssl all all all scram-sha-256"},
		{"off", "host all all all trust"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			dir, port := t.TempDir(), 5432+i
			run(t, unprivileged("initdb", "--pgdata", dir, "--username", "causeway", "--auth", "trust", "--no-sync")...)
			run(t, "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=db", "-keyout", dir+"/server.key", "-out", dir+"/server.crt")
			if err := os.WriteFile(dir+"/pg_hba.conf", []byte(c.rule), 0o600); err != nil {
				t.Fatal(err)
			}
			start(t, port, check, unprivileged("postgres", "-D", dir, "-h", serverIP, "-p", strconv.Itoa(port), "-k", "", "-c", "ssl="+c.ssl)...).endures(t, check)
		})
	}
}

func TestRealMySQL(t *testing.T) {
	dir, check := t.TempDir(), federation.HealthCheck{Protocol: federation.CheckMySQL}
	mysqld := []string{databases + "mysqld", "--no-defaults", "--user=root", "--datadir=" + dir + "/data"}
	run(t, append(mysqld, "--initialize-insecure")...)
	accounts := "CREATE USER causeway;\nCREATE USER shop IDENTIFIED BY 'only-for-tests';\nGRANT CREATE USER ON *.* TO shop;"
	if err := errors.Join(os.WriteFile(dir+"/init.sql", []byte(accounts), 0o600), os.WriteFile(dir+"/hosts", []byte(serverIP+" gateway\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	run(t, "mount", "--bind", dir+"/hosts", "/etc/hosts") // MySQL counts no errors of an address while its lookup fails
	s := start(t, 3306, check, append(mysqld, "--bind-address="+serverIP, "--socket="+dir+"/socket", "--mysqlx=OFF", "--init-file="+dir+"/init.sql", "--max-connect-errors=10")...)
	s.endures(t, check)
	// For a user that does not exist, the server pretends one of its plugins, picked at random.
	for _, statement := range []string{
		"ALTER USER causeway IDENTIFIED WITH caching_sha2_password BY 'unknown'", "ALTER USER causeway IDENTIFIED WITH sha256_password BY 'unknown'", "DROP USER causeway", "DO 1",
	} {
		db, err := sql.Open("mysql", "shop:only-for-tests@tcp("+s.at.String()+")/")
		if err == nil {
			_, err = db.ExecContext(t.Context(), statement)
			_ = db.Close()
		}
		if err != nil {
			t.Fatalf("a client after the checks: %v", err)
		}
		for i := 0; i < 1000 && !t.Failed(); i++ {
			expect(t, served(check), s.at, "")
		}
	}

	t.Log("Connections that say nothing do get the address blocked, so this test can see that.")
	polltest.Await(t, "the block", func() bool {
		if conn, err := net.DialTCP("tcp", nil, s.at); err == nil {
			_ = conn.CloseWrite()
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
		return healthcheck.Run(t.Context(), served(check), s.at.String()) != nil
	})
	expect(t, served(check), s.at, "the server has blocked this gateway (error 1129)")
}

func TestRealRedis(t *testing.T) {
	check := federation.HealthCheck{Protocol: federation.CheckRedis}
	for i, c := range []struct{ options, role string }{
		{"", ""},
		{"--replicaof " + serverIP + " 1 --loglevel nothing", "its role is not master"},
		{"--requirepass only-for-tests", "the server tells its role only after a login"},
	} {
		t.Run(c.options, func(t *testing.T) {
			command := []string{databases + "redis-server", "--bind", serverIP, "--port", strconv.Itoa(6379 + i), "--protected-mode", "no", "--dir", t.TempDir()}
			s := start(t, 6379+i, check, append(command, strings.Fields(c.options)...)...)
			s.endures(t, check)
			expect(t, served(federation.HealthCheck{Protocol: federation.CheckRedis, Primary: true}), s.at, c.role)
		})
	}
}
