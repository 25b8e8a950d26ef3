package federation_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/causeway-mesh/causeway/"

// pkg is what `go list -json` says of a package; test imports are free.
type pkg struct {
	ImportPath string
	Imports    []string
}

// rule says who may not import what. Prefixes of import paths; for ours without
// the module path.
type rule struct {
	name string
	of   func(path string) bool
	ban  func(path string) bool
}

func under(prefixes ...string) func(string) bool {
	return func(path string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return path == p || strings.HasPrefix(path, p+"/") })
	}
}

func not(f func(string) bool) func(string) bool { return func(p string) bool { return !f(p) } }

func both(f, g func(string) bool) func(string) bool {
	return func(p string) bool { return f(p) && g(p) }
}

func ours(path string) bool {
	return under("apis", "cmd", "config", "controllers", "e2e", "federation", "gateway", "internal")(path)
}

var impure = both(under("net", "os", "context", "sync", "math/rand", "log"), not(under("net/netip")))

// forGateways are the packages of federation/* that a gateway may depend on: no solver is among them.
var forGateways = under("federation/dataplane/access", "internal/audit", "internal/backoff", "federation/dataplane/callerfeed", "federation/dataplane/degraded", "internal/exposition", "internal/hostdial", "federation/dataplane/httprule", "federation/trust/identity", "federation/dataplane/stat", "federation/dataplane/routefeed", "federation/dataplane/sever", "federation/dataplane/table", "federation/version")

func notForGateways(path string) bool {
	return strings.HasPrefix(path, "federation/") && !forGateways(path)
}

// rules are those of docs/design/architecture.md: imports point one way, and a library
// has one owner.
var rules = []rule{
	{"federation imports nothing of ours", func(p string) bool { return p == "federation" }, ours},
	{"federation/* imports neither controllers nor gateway nor cmd nor apis", under("federation"), under("controllers", "gateway", "cmd", "apis", "e2e", "internal")},
	{"gateway imports neither controllers nor Kubernetes clients", under("gateway"), under("controllers", "cmd", "apis", "e2e", "internal", "k8s.io", "sigs.k8s.io")},
	{"what the gateway imports of federation/* stays among these", forGateways, notForGateways},
	{"the gateway imports nothing else of federation/*", under("gateway", "cmd/causeway-gateway"), notForGateways},
	{"the engine judges only through the shared step", under("federation/engine"), under("federation/decide/liveness")},
	{"apis imports nothing of ours", under("apis"), ours},
	{"controllers import neither gateway nor cmd", under("controllers"), under("gateway", "cmd", "e2e")},
	{"nothing but e2e imports e2e", both(ours, not(under("e2e"))), under("e2e")},
	{"the routing core is pure", under("federation/dataplane/access", "federation/dataplane/degraded", "federation/dataplane/httprule", "federation/decide/routing", "federation/decide/liveness", "federation/decide/plan", "federation/decide/rollout", "federation/dataplane/table", "federation/reconcile", "federation/dataplane/stat"), impure},
	{"the health log is apart from the network", under("federation/gossip/internal/healthlog"), under("net", "github.com/hashicorp/memberlist")},
	{"the admin API needs no Kubernetes client", under("federation/adminapi"), under("k8s.io", "sigs.k8s.io")},
	{"federation/decide/rollout imports only federation", under("federation/decide/rollout"), func(p string) bool { return p != "federation" && (ours(p) || strings.Contains(p, ".")) }},
	{"memberlist only in federation/gossip", not(under("federation/gossip")), under("github.com/hashicorp/memberlist")},
	{"Helm only in cmd/internal/release", not(under("cmd/internal/release")), under("helm.sh")},
	{"etcd only in federation/policystore", not(under("federation/policystore", "e2e/internal/stateful")), under("go.etcd.io/etcd")}, // the latter is a user's application
	{"controller-runtime only in controllers and cmd", both(ours, not(under("controllers", "cmd", "apis"))), under("sigs.k8s.io/controller-runtime")},
}

// violations checks packages against the rules.
func violations(packages []pkg) []string {
	var out []string
	for _, p := range packages {
		of := strings.TrimPrefix(p.ImportPath, module)
		for _, i := range p.Imports {
			imported := strings.TrimPrefix(i, module)
			for _, r := range rules {
				if r.of(of) && r.ban(imported) {
					out = append(out, fmt.Sprintf("%s imports %s: %s", of, imported, r.name))
				}
			}
		}
	}
	return out
}

func TestImportsPointOneWay(t *testing.T) {
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports", module+"...").Output()
	if err != nil {
		t.Fatal(err)
	}
	var packages []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	if len(packages) < 20 {
		t.Fatalf("only %d packages were listed", len(packages))
	}
	for _, v := range violations(packages) {
		t.Error(v)
	}
}

// The test of the test: each rule finds a breach made for it.
func TestImportRulesFindABreach(t *testing.T) {
	for of, imported := range map[string]string{
		"federation":                           "federation/decide/routing",
		"federation/engine":                    "controllers/service/export",
		"gateway/egress":                       "k8s.io/client-go/kubernetes",
		"gateway/ingress":                      "federation/decide/routing",
		"federation/dataplane/routefeed":       "federation/decide/routing",
		"federation/engine/x":                  "federation/decide/liveness",
		"federation/reconcile":                 "context",
		"federation/gossip/internal/healthlog": "github.com/hashicorp/memberlist",
		"federation/adminapi":                  "k8s.io/client-go/rest",
		"apis/federation":                      "federation",
		"controllers/service/export":           "gateway/tunnel",
		"cmd/causewayctl":                      "e2e/testbed",
		"federation/decide/routing":            "net",
		"federation/decide/liveness":           "github.com/hashicorp/memberlist",
		"federation/decide/rollout":            "federation/decide/routing",
		"controllers/member/federation":        "go.etcd.io/etcd/client/v3",
		"cmd/internal/install":                 "helm.sh/helm/v4/pkg/action",
		"e2e/mesh":                             "sigs.k8s.io/controller-runtime/pkg/client",
	} {
		i := imported
		if ours(imported) {
			i = module + imported
		}
		if got := violations([]pkg{{ImportPath: module + of, Imports: []string{i}}}); len(got) == 0 {
			t.Errorf("%s may import %s", of, imported)
		}
	}
}
