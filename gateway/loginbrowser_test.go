package gateway_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var withBrowser = flag.Bool("browser", false, "run the test that needs chromium and nginx")

// nginxConfig is an ingress with a cache that stores Set-Cookie.
const nginxConfig = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  proxy_cache_path cache keys_zone=shop:1m;
  upstream shop { server %s; server %s; }
  server {
    listen %s;
    location /control/ { proxy_pass http://%s; }
    location / {
      proxy_pass http://shop;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $http_connection;
      proxy_cache shop;
      proxy_cache_key $uri;
      proxy_ignore_headers Set-Cookie;
      add_header Cached $upstream_cache_status;
    }
  }
}`

// agentPage runs the test's scripts, one after the other, until one leaves the page.
const agentPage = `<!doctype html><link rel=icon href="data:,"><body><script>
const get = async (path) => { const r = await fetch(path, {cache: 'no-store'}); return [r.headers.get('Pod'), r.headers.get('Logged-In'), r.headers.get('Cached')].join(' '); };
const socket = (path) => new Promise((resolve, reject) => { const s = new WebSocket(path); s.onmessage = (m) => resolve(m.data); s.onerror = reject; });
let leaving = false;
(async () => {
  for (let result = 'loaded'; !leaving; ) {
    const script = await (await fetch('/control/next', {method: 'POST', body: result})).text();
    try { result = await eval(script); } catch (e) { result = 'error: ' + e; }
  }
})();
</script>`

// remoteBrowser is a Chromium whose page runs scripts for the test. Each host below localhost is a site with its own cookies.
type remoteBrowser struct {
	t                *testing.T
	port             string
	scripts, results chan string // unbuffered, and never closed
}

func (b *remoteBrowser) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch path.Base(r.URL.Path) {
	case "page":
		_, _ = io.WriteString(w, agentPage)
	case "next":
		result, _ := io.ReadAll(r.Body)
		select {
		case b.results <- string(result):
		case <-r.Context().Done():
		}
		select {
		case script := <-b.scripts:
			_, _ = io.WriteString(w, script)
		case <-r.Context().Done():
		}
	}
}

func (b *remoteBrowser) result() string {
	b.t.Helper()
	select {
	case result := <-b.results:
		return result
	case <-time.After(2 * time.Minute):
		b.t.Fatal("the browser has not answered")
		return ""
	}
}

func (b *remoteBrowser) run(format string, args ...any) string {
	b.t.Helper()
	b.scripts <- fmt.Sprintf(format, args...)
	return b.result()
}

func (b *remoteBrowser) url(host, path string) string {
	quoted, _ := json.Marshal("http://" + host + ".localhost:" + b.port + path)
	return string(quoted)
}

// open goes to a page of a host, without a request to the gateways.
func (b *remoteBrowser) open(host string) {
	b.t.Helper()
	b.run("leaving = true; top.location = %s", b.url(host, "/control/page"))
}

// stays checks that the user is logged in at a pod.
func (b *remoteBrowser) stays(row, app, pod string) {
	b.t.Helper()
	for range 4 {
		if got := b.run("get('/%s/page')", app); !strings.HasPrefix(got, pod+" here ") {
			b.t.Errorf("%s: the user has logged in at %s, and gets %q", row, pod, got)
			return
		}
	}
}

func (b *remoteBrowser) logIn(app string) (pod string) {
	b.t.Helper()
	pod, _, _ = strings.Cut(b.run("get('/%s/login')", app), " ")
	return pod
}

func runUntilEnd(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: install Debian's package %s", err, name)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
}

func startBrowser(t *testing.T, s *loginSite) *remoteBrowser {
	t.Helper()
	at, dir := unusedAddress(t).String(), t.TempDir()
	b := &remoteBrowser{t: t, scripts: make(chan string), results: make(chan string)}
	_, b.port, _ = net.SplitHostPort(at)
	control := httptest.NewServer(b)
	t.Cleanup(control.Close)
	config := fmt.Sprintf(nginxConfig, s.addresses["shop"][0], s.addresses["shop"][1], at, control.Listener.Addr())
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	runUntilEnd(t, "nginx", "-e", "stderr", "-p", dir, "-c", "nginx.conf")
	await(t, "nginx", func() bool {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", at)
		return err == nil && c.Close() == nil
	})
	runUntilEnd(t, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--disable-background-networking", "--remote-debugging-port=0",
		"--disable-features=BackForwardCache", "--host-resolver-rules=MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND", "--user-data-dir="+filepath.Join(dir, "profile"),
		"http://start.localhost:"+b.port+"/control/page")
	b.result()
	return b
}

func TestALoginSurvivesInABrowserBehindACache(t *testing.T) {
	if !*withBrowser {
		t.Skip("it needs chromium and nginx: run `make browser-test`")
	}
	s := newLoginSite(t, siteConfig{mayStall: true, session: federation.HTTPSession{Cookie: appCookie, Secure: true, SameSite: "None", Partitioned: true},
		appAttributes: "; Secure; SameSite=None; Partitioned"})
	b, pods := startBrowser(t, s), map[string]bool{}
	for i := range 8 {
		b.open(fmt.Sprint("user", i))
		if got := b.run("get('/cart/static')"); i > 0 && !strings.HasSuffix(got, " HIT") {
			t.Errorf("a static file has not come from the cache: %q", got)
		}
		pod := b.logIn("cart")
		pods[pod] = true
		b.stays("the application's cookie, behind a cache", "cart", pod)
		b.run("get('/web/page')")
		b.stays("a second service", "cart", pod)
	}
	if len(pods) < 2 {
		t.Errorf("all users have got %v", pods)
	}
	for i := range 4 {
		b.open(fmt.Sprint("socket", i))
		pod := b.run("socket('/cart/socket')")
		if s.addPods(t, "cart", loginHome, 1); b.logIn("cart") != pod {
			t.Errorf("a WebSocket first: the login has not reached %s", pod)
		}
	}

	b.open("canary")
	pod := b.logIn("web")
	s.setWeights(t, 1, 9)
	b.stays("weighted backends", "web", pod)
	s.setWeights(t, 9, 1)
	b.stays("weighted backends", "web", pod)

	b.open("neighbor")
	pod = b.logIn("cart")
	for failing, i := newSiteUser(), 0; i < 12; i++ {
		s.get(t, failing, "cart", "500")
		s.get(t, failing, "cart", "429")
		b.stays("another user fails", "cart", pod)
	}
	func() {
		s.stalled.Lock()
		defer s.stalled.Unlock()
		b.run("get('/cart/page')")
	}()
	await(t, "an answer from home", func() bool { return strings.HasPrefix(b.run("get('/cart/page')"), string(loginHome)) })
	b.stays("a stall", "cart", pod)

	for range 4 {
		b.open("identity-provider")
		b.run(`leaving = true; const form = document.createElement('form'); form.method = 'POST'; form.action = %s; document.body.append(form); form.submit()`,
			b.url("neighbor", "/cart/redirect"))
		b.stays("a cross-site POST", "cart", pod)
	}

	setSession := func(session federation.HTTPSession) {
		s.changeRoutes(t, func(r *table.Route) { r.HTTP.Session = session })
	}
	setSession(federation.HTTPSession{Cookie: "route", SameSite: "Strict"})
	arrive := func(method, page string) {
		b.open("identity-provider")
		b.run(`leaving = true; const form = document.createElement('form'); form.method = '%s'; form.action = %s; document.body.append(form); form.submit()`,
			method, b.url("strict", "/cart/"+page))
	}
	b.open("strict")
	pod = b.logIn("cart")
	for range 4 {
		arrive("GET", "redirect")
		b.stays("Strict, and a link", "cart", pod)
		arrive("GET", "callback")
		b.stays("Strict, and a login redirect", "cart", pod)
		arrive("POST", "redirect")
		b.stays("Strict, and a cross-site POST", "cart", pod)
	}

	// A frame comes last, because it may not lead the browser to another page.
	setSession(s.session)
	b.open("portal")
	b.run("leaving = true; const frame = document.createElement('iframe'); frame.src = %s; document.body.append(frame)", b.url("framed", "/control/page"))
	b.stays("a frame", "cart", b.logIn("cart"))
}
