package hostdial_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/hostdial"
)

func proxyOf(address, bypass, credentials string) (*hostdial.Proxy, error) {
	env := map[string]string{"CAUSEWAY_PROXY": address, "CAUSEWAY_NO_PROXY": bypass, "CAUSEWAY_PROXY_CREDENTIALS": credentials}
	return hostdial.ProxyFromEnv(func(name string) string { return env[name] })
}

func TestAProxyTakesOnlyWhatMayBeOutsideTheCluster(t *testing.T) {
	p, err := proxyOf("http://proxy.example.org:3128/", "10.0.0.0/8, .corp.example.org", "")
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]bool{
		balancer: true, "192.0.2.1": true, "[2001:db8::1]": true, "gw.svc.example.org": true,
		"causeway-store": false, "causeway-store.causeway-system.svc": false, "causeway-store-0.causeway-store.causeway-system.SVC.cluster.local.": false,
		"localhost": false, "127.0.0.1": false, "[::1]": false, "gw-0.outbound-only.invalid.": false, "10.1.2.3": false, "gw.corp.example.org": false,
	} {
		if got := p.Takes(host + ":15443"); got != want {
			t.Errorf("%s: taken is %t", host, got)
		}
	}
	if none, err := proxyOf(" ", "", ""); err != nil || none.Takes(balancer+":15443") {
		t.Errorf("without a proxy: %v, %v", none, err)
	}
}

func TestABadProxyURLIsRefusedWithoutRepeatingIt(t *testing.T) {
	for _, text := range []string{
		"http://me:4711@proxy:3128", "me:4711@proxy:3128", "http://me:4711#x@proxy:3128", "http://me:4711/x@proxy:3128", "http://me:%4711@proxy:3128",
		"http://proxy:3128?password=4711", "https://proxy:4711", "socks5://proxy:4711", "proxy:4711", "http://proxy", "http://proxy:0", "http://proxy:471100", "http://:4711",
	} {
		if _, err := proxyOf(text, "", ""); err == nil || strings.Contains(err.Error(), "4711") || !strings.Contains(err.Error(), "CAUSEWAY_PROXY") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// echoProxy lets me:secret connect to port 15443, and echoes in place of the target.
func echoProxy(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("Proxy-Authorization") != "Basic bWU6c2VjcmV0":
		w.WriteHeader(http.StatusProxyAuthRequired)
	case r.Method != http.MethodConnect || r.Host != balancer+":15443":
		w.WriteHeader(http.StatusForbidden)
	default:
		conn, _, err := http.NewResponseController(w).Hijack()
		if err == nil {
			_, _ = io.WriteString(conn, "HTTP/1.0 200 Connection established\r\n\r\n")
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	}
}

func TestAProxysRefusalNamesItsRemedyAndNewCredentialsCountAtOnce(t *testing.T) {
	server, dir := httptest.NewServer(http.HandlerFunc(echoProxy)), t.TempDir()
	defer server.Close()
	p, err := proxyOf(server.URL, "", dir)
	if err != nil {
		t.Fatal(err)
	}
	var d hostdial.Dialer
	for _, step := range []struct{ username, password, port, want string }{
		{"", "", "15443", "407 Proxy Authentication Required: name a Secret"},
		{"me", "hunter2", "15443", "407 Proxy Authentication Required: correct username and password"},
		{"m:e", "hunter2", "15443", "username has a colon"},
		{"me", strings.Repeat("hunter2", 200), "15443", "at most 1024"},
		{"me", "secret", "2379", "403 Forbidden: allow CONNECT to " + balancer + ":2379"},
		{"me\n", "secret\r\n", "15443", ""},
	} {
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "username"), []byte(step.username), 0o600), os.WriteFile(filepath.Join(dir, "password"), []byte(step.password), 0o600)); err != nil {
			t.Fatal(err)
		}
		conn, err := d.Through(t.Context(), p, balancer+":"+step.port, d.Dial)
		if step.want != "" {
			if !errors.Is(err, hostdial.ErrProxy) || !strings.Contains(err.Error(), step.want) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%v, want %q", err, step.want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		echo := make([]byte, 5)
		_, _ = io.WriteString(conn, "hello")
		if _, err := io.ReadFull(conn, echo); err != nil || string(echo) != "hello" {
			t.Errorf("%q, %v", echo, err)
		}
		_ = conn.Close()
	}
}

// A refused connection would say that the peer's host lives and its gateway does not.
func TestAProxysFailureIsNotThePeers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		p, err := proxyOf("http://192.0.2.9:3128", "", "")
		if err != nil {
			t.Fatal(err)
		}
		var d hostdial.Dialer
		_, err = d.Through(t.Context(), p, balancer+":15443", func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED })
		if !errors.Is(err, hostdial.ErrProxy) || errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "proxy 192.0.2.9:3128: connection refused") {
			t.Errorf("a proxy that is down: %v", err)
		}
		_, err = d.Through(t.Context(), p, balancer+":15443", func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			return near, nil
		})
		if !errors.Is(err, hostdial.ErrProxy) || !strings.Contains(err.Error(), "no answer to CONNECT within 30s") {
			t.Errorf("a proxy that hangs: %v", err)
		}
	})
}

func TestADualStackHostIsReachedInTheFamilyThatWorks(t *testing.T) {
	for _, works := range []string{"192.0.2.1:443", "[2001:db8::1]:443"} {
		bubble(t, func(t *testing.T) {
			w := newWorld()
			w.delays[works] = 0
			began := time.Now()
			for range 20 {
				c, err := w.RaceBoth(t.Context(), "192.0.2.1:443", netip.MustParseAddr("2001:db8::1"), w.connect)
				if err != nil || c.(conn).to != works {
					t.Fatalf("%v, %v; want %s", c, err, works)
				}
			}
			if took := time.Since(began); took > 200*time.Millisecond || len(w.queries) > 0 {
				t.Errorf("the silent family has cost %s, and the lookups %q", took, w.queries)
			}
		})
	}
}
