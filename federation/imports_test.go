package federation_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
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

// named are the paths of ours that the rules name.
var named []string

func under(prefixes ...string) func(string) bool {
	named = append(named, slices.DeleteFunc(slices.Clone(prefixes), not(ours))...)
	return func(path string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return within(path, p) })
	}
}

func within(path, folder string) bool { return path == folder || strings.HasPrefix(path, folder+"/") }

func not(f func(string) bool) func(string) bool { return func(p string) bool { return !f(p) } }

func both(f, g func(string) bool) func(string) bool {
	return func(p string) bool { return f(p) && g(p) }
}

func ours(path string) bool {
	top, _, _ := strings.Cut(path, "/")
	return slices.Contains([]string{"apis", "cmd", "config", "controllers", "docs", "e2e", "federation", "gateway", "internal"}, top)
}

// layers orders the folders within a folder: each may import only from the lines below its own. "." is the folder's own package.
var layers = map[string][]string{
	"":            {"e2e docs", "cmd", "controllers gateway", "federation config", "internal", "apis"},
	"controllers": {".", "setup controllertest", "member", "traffic", "service", "runtime"},
	"federation": {
		"adminapi", "engine sim", "reconcile", "policystore gossip", "trust", "explain", "decide", "dataplane", ". version",
	},
	"gateway": {
		"admin", ".", "peers sweep", "egress ingress", "inflight", "upstream", "tracing", "proxy", "fault limits rules", "pods", "tunnel",
		"admission socket telemetry rendezvous", "process",
	},
}

// fork returns the deepest folder that holds two different packages, and the folder within it that holds each.
func fork(a, b string) (parent, ofA, ofB string) {
	x, y := append(strings.Split(a, "/"), "."), append(strings.Split(b, "/"), ".")
	i := 0
	for x[i] == y[i] {
		i++
	}
	return strings.Join(x[:i], "/"), x[i], y[i]
}

// pointsDown says whether an import follows the layers. A folder that they lack is in none of their lines.
func pointsDown(of, imported string) bool {
	parent, from, to := fork(of, imported)
	line := func(folder string) int {
		return slices.IndexFunc(layers[parent], func(l string) bool { return slices.Contains(strings.Fields(l), folder) })
	}
	return layers[parent] == nil || line(from) >= 0 && line(from) < line(to)
}

var impure = both(under("net", "os", "context", "sync", "math/rand", "log"), not(under("net/netip")))

// forGateways are the packages of federation/* that a gateway may depend on: no solver is among them.
var forGateways = under("federation/dataplane", "federation/trust/identity", "federation/version")

func notForGateways(path string) bool {
	return strings.HasPrefix(path, "federation/") && !forGateways(path)
}

// pure are the packages that decide without a clock, a goroutine or a connection.
var pure = both(under("federation/decide", "federation/reconcile", "federation/dataplane/access", "federation/dataplane/degraded", "federation/dataplane/httprule",
	"federation/dataplane/table", "federation/dataplane/stat"), not(under("federation/dataplane/degraded/regret")))

// rules add to the layers what docs/design/architecture.md asks: decisions are pure, and a library has one owner.
var rules = []rule{
	{"federation imports nothing of ours", func(p string) bool { return p == "federation" }, ours},
	{"federation/* and the gateway know no CRD", under("federation", "gateway"), under("apis", "config", "internal/crddeletion")},
	{"gateway imports no Kubernetes client", under("gateway"), under("k8s.io", "sigs.k8s.io")},
	{"what the gateway imports of federation/* stays among these", forGateways, notForGateways},
	{"the gateway imports nothing else of federation/*", under("gateway", "cmd/causeway-gateway"), notForGateways},
	{"pods know no tunnel", under("gateway/pods"), under("gateway/tunnel")},
	{"the engine judges only through the shared step", under("federation/engine"), under("federation/decide/liveness")},
	{"the routing core is pure", pure, impure},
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
			if imported != i && !pointsDown(of, imported) {
				out = append(out, fmt.Sprintf("%s imports %s: the layers do not have its folder above that one", of, imported))
			}
			for _, r := range rules {
				if r.of(of) && r.ban(imported) {
					out = append(out, fmt.Sprintf("%s imports %s: %s", of, imported, r.name))
				}
			}
		}
	}
	return out
}

func listPackages(t *testing.T) []pkg {
	t.Helper()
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
	return packages
}

func TestImportsPointOneWay(t *testing.T) {
	for _, v := range violations(listPackages(t)) {
		t.Error(v)
	}
}

func TestEachImportRuleNamesAPackage(t *testing.T) {
	packages, folders := listPackages(t), slices.Clone(named)
	for parent, lines := range layers {
		for folder := range strings.FieldsSeq(strings.Join(lines, " ")) {
			folders = append(folders, path.Join(parent, folder))
		}
	}
	for _, folder := range folders {
		if !slices.ContainsFunc(packages, func(p pkg) bool { return within(p.ImportPath, module+folder) }) {
			t.Errorf("a rule names %s, where there is no package", folder)
		}
	}
}

// Go forbids a loop of packages, but not one of folders with their subfolders.
func TestNoFoldersImportEachOtherInALoop(t *testing.T) {
	imports := map[string][]string{}
	for _, p := range listPackages(t) {
		for _, i := range p.Imports {
			if strings.HasPrefix(i, module) {
				parent, from, to := fork(strings.TrimPrefix(p.ImportPath, module), strings.TrimPrefix(i, module))
				imports[parent+"/"+from] = append(imports[parent+"/"+from], parent+"/"+to)
			}
		}
	}
	for folder := range imports {
		reached := []string{folder}
		for i := 0; i < len(reached); i++ {
			for _, next := range imports[reached[i]] {
				if next == folder {
					t.Fatalf("%s depends on %s, which imports it", folder, reached[i])
				}
				if !slices.Contains(reached, next) {
					reached = append(reached, next)
				}
			}
		}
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
		"controllers/service/export/x":         "controllers/traffic/policy",
		"gateway/unlisted":                     "gateway/socket",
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
