package gateway_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

const (
	loginHome      federation.ClusterName = "us-east"
	standbyCluster federation.ClusterName = "us-west"
	// appCookie is the application's own. Its value has 32 hexadecimal digits, as Tomcat's and the gateway's have.
	appCookie = "JSESSIONID"
)

// loginPod is a server that keeps its logins in memory. It answers by the last segment of the path.
type loginPod struct {
	name, address, service string
	cluster                federation.ClusterName
	site                   *loginSite
	// A pod that is terminating serves on, and is listed as such until it has ended.
	sick, terminating, ended atomic.Bool
	server                   *httptest.Server
	// frozen is locked while the pod neither accepts nor answers.
	frozen sync.RWMutex
}

// pausableListener is a pod's listener.
type pausableListener struct {
	*net.TCPListener
	pod *loginPod
}

func (l pausableListener) Accept() (net.Conn, error) {
	c, err := l.TCPListener.Accept()
	l.pod.awaitThaw()
	return c, err
}

func (p *loginPod) awaitThaw() {
	p.frozen.RLock()
	defer p.frozen.RUnlock()
}

// control calls f with the descriptor of the pod's listener.
func (p *loginPod) control(t *testing.T, f func(fd int) error) {
	t.Helper()
	raw, err := p.server.Listener.(pausableListener).SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { err = f(int(fd)) })
	}
	if err != nil {
		t.Error(err)
	}
}

// A podFault begins a fault of a pod, and returns what ends it.
type podFault func(*loginPod, *testing.T) (end func())

// pause stops the pod as a garbage collection does. Its kernel goes on accepting connections.
func (p *loginPod) pause(*testing.T) (end func()) {
	p.frozen.Lock()
	return p.frozen.Unlock
}

// dropSYNs leaves the gateways without a connection to the pod, and loses their attempts at a new one.
func (p *loginPod) dropSYNs(t *testing.T) (end func()) {
	p.control(t, func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}})
	})
	p.server.CloseClientConnections()
	return func() {
		p.control(t, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
	}
}

// fillAcceptQueue pauses a pod whose accept queue holds one connection.
func (p *loginPod) fillAcceptQueue(t *testing.T) (end func()) {
	p.control(t, func(fd int) error { return unix.Listen(fd, 0) })
	p.server.CloseClientConnections()
	thaw := p.pause(t)
	return func() {
		p.control(t, func(fd int) error { return unix.Listen(fd, unix.SOMAXCONN) })
		thaw()
	}
}

func (p *loginPod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.awaitThaw()
	w.Header().Set("Pod", p.name)
	if _, again := p.site.requests.LoadOrStore(r.Header.Get("Request"), true); again {
		w.Header().Set("Repeated", "true")
	}
	for _, c := range r.CookiesNamed(appCookie) {
		at, _ := p.site.logins.Load(c.Value)
		w.Header().Add("Logged-In", map[any]string{nil: "never", p: "here"}[at])
	}
	status, err := strconv.Atoi(path.Base(r.URL.Path))
	switch last := path.Base(r.URL.Path); {
	case p.sick.Load():
		w.WriteHeader(http.StatusInternalServerError)
	case err == nil:
		w.WriteHeader(status)
	case last == "login", last == "callback":
		id := hex.EncodeToString([]byte(rand.Text()[:16]))
		p.site.logins.Store(id, p)
		w.Header().Set("Set-Cookie", appCookie+"="+id+"; Path=/"+p.site.appAttributes)
		if last == "callback" {
			http.Redirect(w, r, "/control/page", http.StatusSeeOther)
		}
	case last == "redirect":
		http.Redirect(w, r, "/control/page", http.StatusSeeOther)
	case last == "static":
		w.Header().Set("Cache-Control", "public, max-age=600")
	case last == "socket":
		if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer c.Close()
			_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
			accept := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) // RFC 6455
			w.Header().Set("Sec-WebSocket-Accept", base64.StdEncoding.EncodeToString(accept[:]))
			_ = w.Header().Write(c)
			_, _ = fmt.Fprintf(c, "\r\n\x81%c%s", len(p.name), p.name) // a text frame
			_, _ = c.Read(make([]byte, 1))
		}
	}
}

// siteConfig describes a loginSite.
type siteConfig struct {
	session federation.HTTPSession
	// parentOnly gives the session to the service "shop" alone, whose rules lead to the others.
	parentOnly bool
	clientIP   bool
	// local has the home's pods in the callers' own cluster.
	local bool
	// mayStall has gateways leave a silent link within a second.
	mayStall bool
	// appAttributes end the application's Set-Cookie.
	appAttributes string
}

// loginSite is the services of one host, with pods in a home and a standby cluster, and two gateways that users reach in turn.
// The service "shop" has no pods: its rules send /cart to "cart", and the rest to "v1" and "v2". "mail" has a port of its own.
type loginSite struct {
	siteConfig
	entries   []*node
	exporters map[federation.ClusterName]*node
	addresses map[string][]string // by service, one for each entry
	pods      []*loginPod
	transport *http.Transport
	// stalled is locked while the links to the home cluster carry nothing.
	stalled          sync.RWMutex
	logins, requests sync.Map
	turn             atomic.Int64
}

var siteServices = []string{"cart", "mail", "v1", "v2"}

func sitePort(service string) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: service}, Port: 80}
}

func newLoginSite(t *testing.T, cfg siteConfig) *loginSite {
	t.Helper()
	runTime.watch(t)
	ca := identitytest.NewCA(t, domain)
	s := &loginSite{siteConfig: cfg, exporters: map[federation.ClusterName]*node{}, addresses: map[string][]string{}, transport: new(http.Transport)}
	t.Cleanup(s.transport.CloseIdleConnections)
	start := func(cluster federation.ClusterName) *node {
		return startWith(t, ca, cluster, func(c *gateway.Config) {
			c.Drain = 50 * time.Millisecond
			gateway.SetEgressClock(c, runTime.now)
			gateway.SetNetworkTimeout(c, 30*time.Second)
			if gateway.AwaitHandshakes(c); cfg.mayStall {
				c.AttemptMin = 400 * time.Millisecond
			}
		})
	}
	s.exporters[loginHome], s.exporters[standbyCluster] = start(loginHome), start(standbyCluster)
	if s.entries = []*node{s.exporters[loginHome]}; cfg.local {
		link(t, s.entries[0], s.exporters[standbyCluster], s.exporters[standbyCluster].address)
		s.entries[0].up(t, 1)
	} else {
		s.entries = []*node{start("eu-west"), start("ap-south")}
		for _, entry := range s.entries {
			link(t, entry, s.exporters[loginHome], s.stallable(t, s.exporters[loginHome].address))
			link(t, entry, s.exporters[standbyCluster], s.exporters[standbyCluster].address)
			entry.up(t, 2)
		}
	}
	for _, service := range siteServices {
		s.addPods(t, service, loginHome, 3)
		s.addPods(t, service, standbyCluster, 2)
	}
	for _, service := range append([]string{"shop"}, siteServices...) {
		route := table.Route{Port: sitePort(service), AppProtocol: "http", Tiers: tiersOf(loginHome), Affinity: cfg.clientIP, Degraded: byDefault}
		if route.Degraded.Off = cfg.mayStall; service == "shop" || !cfg.parentOnly { // a stalled link would stay degraded for long
			route.HTTP.Session = cfg.session
		}
		for _, entry := range s.entries {
			imported := &httpImport{consumer: entry}
			imported.open(t, route)
			s.addresses[service] = append(s.addresses[service], imported.address)
		}
	}
	s.setHomeShare(t, 1000)
	s.setWeights(t, 9, 1)
	return s
}

// stallable returns an address that leads to target, and holds all bytes back while the site is stalled.
func (s *loginSite) stallable(t *testing.T, target string) string {
	t.Helper()
	carry := func(to, from net.Conn) {
		defer to.Close()
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			s.stalled.RLock()
			_, _ = to.Write(buf[:n])
			s.stalled.RUnlock()
		}
	}
	return rawPod(t, func(near net.Conn) {
		if far, err := new(net.Dialer).DialContext(t.Context(), "tcp", target); err == nil {
			var back sync.WaitGroup
			back.Go(func() { carry(near, far) })
			carry(far, near)
			back.Wait()
		}
	})
}

func (s *loginSite) addPods(t *testing.T, service string, cluster federation.ClusterName, n int) {
	t.Helper()
	for range n {
		p := &loginPod{name: fmt.Sprintf("%s/%s-%d", cluster, service, len(s.pods)), service: service, cluster: cluster, site: s}
		p.server = httptest.NewUnstartedServer(p)
		p.server.Listener = pausableListener{p.server.Listener.(*net.TCPListener), p}
		p.server.Start()
		t.Cleanup(p.server.Close)
		p.address, s.pods = p.server.Listener.Addr().String(), append(s.pods, p)
	}
	s.publishPods(t, service, cluster)
}

func (s *loginSite) readyPods(service string, cluster federation.ClusterName) []*loginPod {
	return slices.DeleteFunc(slices.Clone(s.pods), func(p *loginPod) bool {
		return p.service != service || p.cluster != cluster || p.terminating.Load() || p.ended.Load()
	})
}

func (s *loginSite) publishPods(t *testing.T, service string, cluster federation.ClusterName) {
	t.Helper()
	served := table.Served{Port: sitePort(service), HTTP: true, Affinity: s.clientIP}
	for _, p := range s.readyPods(service, cluster) {
		served.Endpoints = append(served.Endpoints, p.address)
	}
	for _, p := range s.pods {
		if p.service == service && p.cluster == cluster && p.terminating.Load() && !p.ended.Load() {
			served.Terminating = append(served.Terminating, p.address)
		}
	}
	slices.Sort(served.Endpoints)
	slices.Sort(served.Terminating)
	s.exporters[cluster].publish(t, func(x *table.Table) { x.Served[served.Port] = served })
}

func (s *loginSite) changeRoutes(t *testing.T, edit func(*table.Route)) {
	t.Helper()
	for _, entry := range s.entries {
		entry.publish(t, func(x *table.Table) {
			for p, r := range x.Routes {
				edit(&r)
				x.Routes[p] = r
			}
		})
	}
}

func (s *loginSite) setHomeShare(t *testing.T, share uint16) {
	t.Helper()
	s.changeRoutes(t, func(r *table.Route) {
		r.Tiers = []table.Tier{{Targets: []table.Target{{Cluster: loginHome, Weight: 1, Share: share}}},
			{Targets: []table.Target{{Cluster: standbyCluster, Weight: 1, Share: 1000 - share}}}}
	})
}

func (s *loginSite) setWeights(t *testing.T, v1, v2 uint32) {
	t.Helper()
	s.changeRoutes(t, func(r *table.Route) {
		if r.Port == sitePort("shop") {
			r.HTTPRules = []httprule.Rule{prefixRule("cart", []httprule.Backend{{Port: sitePort("cart"), Weight: 1}}),
				prefixRule("", []httprule.Backend{{Port: sitePort("v1"), Weight: v1}, {Port: sitePort("v2"), Weight: v2}})}
		}
	})
}

// siteUser is a browser. Without a jar it keeps no cookies.
type siteUser struct {
	jar    http.CookieJar
	header http.Header
}

func newSiteUser() *siteUser {
	jar, _ := cookiejar.New(nil) // it never fails
	return &siteUser{jar: jar, header: http.Header{}}
}

// siteAnswer is a response, and the pod that has sent it.
type siteAnswer struct {
	*loginPod
	status int
	header http.Header
}

// get asks for a page of the application at /cart, /mail or /web, through the next gateway.
func (s *loginSite) get(t *testing.T, u *siteUser, app, page string) siteAnswer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	addresses, turn := s.addresses[cmp.Or(map[string]string{"mail": "mail"}[app], "shop")], s.turn.Add(1)
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addresses[int(turn)%len(addresses)]+"/"+app+"/"+page, nil)
	request.Header = u.header.Clone()
	if request.Header.Set("Request", strconv.FormatInt(turn, 10)); page == "socket" {
		request.Header.Set("Connection", "Upgrade")
		request.Header.Set("Upgrade", "websocket")
	}
	response, err := (&http.Client{Jar: u.jar, Transport: s.transport}).Do(request) // a jar ignores the port
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	i := slices.IndexFunc(s.pods, func(p *loginPod) bool { return p.name == response.Header.Get("Pod") })
	if i < 0 {
		t.Fatalf("no pod has answered /%s/%s: %s %s", app, page, response.Status, response.Header.Get("Proxy-Status"))
	}
	return siteAnswer{s.pods[i], response.StatusCode, response.Header}
}

// gatewayCookies are the Set-Cookie lines that the pod has not sent.
func (a siteAnswer) gatewayCookies() []string {
	return slices.DeleteFunc(a.header.Values("Set-Cookie"), func(line string) bool { return !strings.Contains(line, "HttpOnly") })
}
