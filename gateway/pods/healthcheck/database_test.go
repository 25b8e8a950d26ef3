package healthcheck_test

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

// scripted answers each connection with the same bytes, and reports all that it has been sent.
func scripted(t *testing.T, answer string) (at net.Addr, got <-chan string) {
	t.Helper()
	l, received := listen(t), make(chan string, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		_, _ = io.WriteString(conn, answer)
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.CloseWrite()
		}
		all, _ := io.ReadAll(conn)
		received <- string(all)
	}()
	return l.Addr(), received
}

// `make databases-test` asks the real servers. These are the answers that those are hard to bring about, and wrong ones.
func TestDatabaseChecksJudgeAnswersWithoutRepeatingThem(t *testing.T) {
	type check = federation.HealthCheck
	tcp, redis, role := check{Protocol: federation.CheckTCP, Expect: `O\x4b\r\n`}, check{Protocol: federation.CheckRedis}, check{Protocol: federation.CheckRedis, Primary: true}
	postgres, mysql, secret := check{Protocol: federation.CheckPostgreSQL}, check{Protocol: federation.CheckMySQL}, "HTTP/1.1 400 secret\r\n\r\n"
	for _, c := range []struct {
		check        check
		answer, want string
	}{
		{check{Protocol: federation.CheckTCP}, "", ""},
		{tcp, "hello\r\nOK\r\n", ""},
		{tcp, "OK\n", "the answer lacks the expected bytes"},
		{tcp, strings.Repeat("x", 16<<10) + "OK\r\n", "the answer lacks the expected bytes"},
		{redis, "-LOADING secret\r\n+OK\r\n", "the server answers LOADING"},
		{redis, "-ERR max number of clients reached\r\n", "the server answers ERR"},
		{redis, secret, "no valid Redis response"},
		{role, "+PONG\r\n+OK\r\n", "no valid Redis response"},
		{role, "*2\r\n$8\r\nsentinel\r\n*1\r\n$6\r\nmaster\r\n+OK\r\n", "its role is not master"},
		{postgres, "NE\x00\x00\x00\x14C57P03\x00Msecret\x00\x00", "the server is starting, recovering or stopping"},
		{postgres, "NE\x00\x00\x00\x14C53300\x00Msecret\x00\x00", "the server has too many connections, or lacks another resource"},
		{postgres, "NE\x7f\xff\xff\xff", "no valid PostgreSQL response"},
		{postgres, secret, "no valid PostgreSQL response"},
		{mysql, "\x09\x00\x00\x00\xff\x10\x04secret", "the server has too many connections (error 1040)"},
		{mysql, secret, "no valid MySQL response"},
		{mysql, "\x01\x00\x00\x00\x0a", "no valid MySQL response"},
	} {
		at, _ := scripted(t, c.answer)
		expect(t, served(c.check), at, c.want)
	}
}

func TestACheckMayGoToAnotherPortOfThePod(t *testing.T) {
	at, got := scripted(t, "yes")
	s := served(federation.HealthCheck{Protocol: federation.CheckTCP, Send: `a "b"\\\x00\xff\n`, Expect: "yes", PodPort: netip.MustParseAddrPort(at.String()).Port()})
	s.ProxyProtocol = true // only the Service's port expects it
	expect(t, s, listen(t).Addr(), "")
	if sent := <-got; sent != "a \"b\"\\\x00\xff\n" {
		t.Errorf("the check has sent %q", sent)
	}
}
