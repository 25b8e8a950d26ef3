package mesh_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

// TestProxy has eu-west join from behind a firewall that lets it reach nothing but Debian's tinyproxy. The parts run in order.
func TestProxy(t *testing.T) {
	besideOthers(t)
	cfg := testbed.DefaultConfig()
	cfg.Sites = map[wan.Site]netip.Prefix{"proxy": netip.MustParsePrefix("10.50.0.0/16")}
	s := &proxyScene{dir: t.TempDir()}
	s.alsoOutbound = "us-west"
	s.scene = newSceneIn(t, cfg, func(m *mesh.Mesh) {
		s.address = netip.AddrPortFrom(m.World.Site("proxy").PodAddr(1), 3128)
		m.World.WAN.Sift(func(p wan.Packet) bool {
			return (p.From == "eu-west" || p.To == "eu-west") && p.From != "proxy" && p.To != "proxy"
		})
		m.Founder, m.Amend = "us-east", func(c *testbed.Command) {
			if strings.HasPrefix(c.Name, "eu-west-") {
				c.Env = append(c.Env, "CAUSEWAY_PROXY=http://"+s.address.String(), "CAUSEWAY_PROXY_CREDENTIALS="+s.dir)
			}
		}
	})
	s.restartProxy(t, "first")
	if !t.Run("a cluster joins once it has the credentials", s.joinsThrough) {
		return
	}
	t.Run("calls go in both directions", s.callsThrough)
	t.Run("the status names a refusal, and a new password needs no restart", s.changesPassword)
	t.Run("a relay joins it with another cluster that only dials out", s.reachesOutbound)
	t.Run("connections inside the cluster do not take the proxy", s.staysInside)
}

type proxyScene struct {
	joinScene
	dir     string // has the credentials and the proxy's configuration
	address netip.AddrPort
	proxies []*testbed.Process // the last one runs
}

func (s *proxyScene) write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	noError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// restartProxy ends all connections through the proxy, which wants another password from then on.
func (s *proxyScene) restartProxy(t *testing.T, password string) {
	t.Helper()
	program, err := exec.LookPath("tinyproxy")
	if err != nil {
		t.Fatal("tinyproxy is missing: run `apt-get install tinyproxy-bin`")
	}
	for _, p := range s.proxies {
		p.Kill()
	}
	config := s.write(t, "tinyproxy.conf", fmt.Sprintf("Listen %s\nPort %d\nBasicAuth causeway %s\nConnectPort 15443\nMaxClients 500\nTimeout 600\nLogLevel Connect\n",
		s.address.Addr(), s.address.Port(), password))
	p, err := s.world.StartProcess(s.world.Site("proxy"), testbed.Command{Name: "tinyproxy-" + password, Path: program, Args: []string{"-d", "-c", config}})
	noError(t, err)
	s.proxies = append(s.proxies, p)
}

func (s *proxyScene) awaitCondition(t *testing.T, kind, want string) {
	t.Helper()
	story.AwaitText(t, want, func() string {
		return s.kubectl(t, "eu-west", "get", "meshfederation", mesh.Federation, "-o", fmt.Sprintf(`jsonpath={.status.conditions[?(@.type==%q)]['reason','message']}`, kind))
	})
}

func (s *proxyScene) joinsThrough(t *testing.T) {
	token := s.invite(t, "eu-west", "--jurisdiction", "EU")
	s.present(t, "eu-west", token, "InviterUnreachable", "407 Proxy Authentication Required: name a Secret")
	s.write(t, "username", "causeway\n")
	s.write(t, "password", "first\n")
	s.joins(t, "eu-west", token)
	s.awaitCondition(t, "PolicyStoreReady", "Connected")
	s.awaitCondition(t, "GossipReady", "Joined")
	story.AwaitText(t, `"members"`, func() string { // a controller reads them on a connection of its own
		out, err := s.world.Clusters["eu-west"].Kubectl(t.Context(), nil, "-n", mesh.Namespace, "get", "configmap", builtinstore.ConfigMapStatus, "-o", "jsonpath={.data.*}")
		return out + story.Trouble(err)
	})
}

// answers makes one cluster the only exporter of the shop, and waits until it answers the other's client.
func (s *proxyScene) answers(t *testing.T, server, caller string) {
	t.Helper()
	s.kubectl(t, caller, "-n", "shop", "delete", "serviceexport", "checkout", "--ignore-not-found")
	noError(t, s.ApplySample(t.Context(), s.world.Clusters[server], "serviceexport.yaml"))
	client := mesh.NewClient(s.world.Clusters[caller], "shop", "checkout")
	go client.Run(t.Context())
	noError(t, client.AwaitServedBy(t.Context(), server, time.Minute))
}

func (s *proxyScene) callsThrough(t *testing.T) {
	for _, name := range []string{"us-east", "eu-west"} {
		noError(t, s.ApplyShop(t.Context(), s.world.Clusters[name]))
	}
	noError(t, s.StartShop(t.Context(), "us-east", "eu-west"))
	s.answers(t, "us-east", "eu-west")
	s.answers(t, "eu-west", "us-east")
}

// tinyproxy answers a wrong password with 401, and none with 407.
func (s *proxyScene) changesPassword(t *testing.T) {
	s.restartProxy(t, "second")
	s.awaitCondition(t, "PolicyStoreReady", "correct username and password")
	s.in("eu-west").AwaitText(t, "check", "correct username and password")
	s.write(t, "username", "")
	s.awaitCondition(t, "PolicyStoreReady", "407")
	s.in("eu-west").AwaitText(t, "status", "407")
	s.write(t, "password", "second")
	s.write(t, "username", "causeway")
	s.awaitCondition(t, "PolicyStoreReady", "Connected")
	s.answers(t, "eu-west", "us-east")
}

func (s *proxyScene) reachesOutbound(t *testing.T) {
	s.relays(t, "us-east")
	s.joins(t, "us-west", s.invite(t, "us-west", "--jurisdiction", "US"))
	noError(t, s.ApplyShop(t.Context(), s.world.Clusters["us-west"]))
	s.answers(t, "eu-west", "us-west")
	s.in("us-west").AwaitText(t, "explain --verbose shop/checkout", "via us-east")
	s.in("us-west").AwaitText(t, "check", "both only dial out; reached via us-east")
}

func (s *proxyScene) staysInside(t *testing.T) {
	requests := 0
	for _, p := range s.proxies {
		log, err := os.ReadFile(p.Log)
		noError(t, err)
		for _, request := range regexp.MustCompile(`Request \(file descriptor \d+\): (\S+) (\S+)`).FindAllStringSubmatch(string(log), -1) {
			requests++
			if to, err := netip.ParseAddrPort(request[2]); err != nil || request[1] != "CONNECT" || !s.world.Clusters["us-east"].Site.Prefix.Contains(to.Addr()) {
				t.Fatalf("the proxy has got %s", request[0])
			}
		}
	}
	if requests == 0 {
		t.Error("the proxy's log has no request")
	}
}
