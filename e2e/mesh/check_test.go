package mesh_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/e2e/internal/archive"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// TestCheck plants one fault after another in one federation, and wants `causewayctl check` to name each with its fix.
func TestCheck(t *testing.T) {
	besideOthers(t)
	d := &doctor{scene: newScene(t)}
	d.installDNS(t)
	t.Run("a healthy federation has no finding", d.healthy)
	t.Run("a service is followed from its name to its pods", d.followsService)
	t.Run("a user with few permissions is told what was not checked", d.fewPermissions)
	t.Run("a support bundle has the pods' routes and no key", d.bundles)
	t.Run("DNS not forwarded", d.notForwarded)
	t.Run("missing CRD", d.missingCRD)
	t.Run("expiring certificate", d.expiringCA)
	t.Run("store down", d.storeDown)
	t.Run("duplicate cluster name", d.duplicateName)
	t.Run("version skew", d.versionSkew)
	t.Run("skewed clock", d.skewedClock)
	d.afterOutage = true
	t.Run("blocked port", d.blockedPort)
	t.Run("one-way loss", d.oneWayLoss)
	t.Run("operators down", d.operatorsDown)
	t.Run("wrong CA", d.wrongCA) // last, because it is not undone
}

// doctor runs causewayctl check in a scene.
type doctor struct {
	*scene
	// afterOutage: links have been cut, and their loss figures take minutes to fall.
	afterOutage bool
}

// diagnosis is the command's JSON, as a script would read it.
type diagnosis struct {
	Groups []struct{ Results []finding }
	code   int
}

type finding struct{ Check, Status, Message, Fix string }

func (d diagnosis) where(keep func(finding) bool) (out []finding) {
	for _, g := range d.Groups {
		for _, r := range g.Results {
			if keep(r) {
				out = append(out, r)
			}
		}
	}
	return out
}

// has takes Message and Fix as parts.
func (d diagnosis) has(want finding) bool {
	return len(d.where(func(r finding) bool {
		return r.Check == want.Check && r.Status == want.Status && strings.Contains(r.Message, want.Message) && strings.Contains(r.Fix, want.Fix)
	})) > 0
}

func (d diagnosis) String() string {
	text := fmt.Sprint("exit code ", d.code)
	for _, r := range d.where(func(r finding) bool { return r.Status != "ok" }) {
		text += fmt.Sprintf("\n%s %s: %s\n    %s", r.Status, r.Check, r.Message, r.Fix)
	}
	return text
}

func (d *doctor) diagnose(t *testing.T, cluster string, user testbed.Identity, args ...string) diagnosis {
	t.Helper()
	c := d.world.Clusters[cluster]
	kubeconfig, err := c.Kubeconfig(user)
	noError(t, err)
	var out, errs bytes.Buffer
	cmd := exec.Command(filepath.Join(d.bin, "causewayctl"), append([]string{"check", "--output", "json", "--kubeconfig", kubeconfig}, args...)...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	noError(t, c.Site.Start(cmd))
	got := diagnosis{code: story.ExitCode(cmd.Wait())}
	if err := json.Unmarshal(out.Bytes(), &got); err != nil {
		t.Fatalf("exit code %d: %v\n%s%s", got.code, err, &out, &errs)
	}
	return got
}

// await repeats the check until judge has no objection.
func (d *doctor) await(t *testing.T, cluster string, args []string, judge func(diagnosis) string) (got diagnosis) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		got = d.diagnose(t, cluster, testbed.Admin(), args...)
		if objection := judge(got); objection != "" {
			<-time.After(400 * time.Millisecond) // each run is a process and some forty requests
			return fmt.Sprintf("in %s, %s; got %s", cluster, objection, got)
		}
		return ""
	})
	return got
}

// names waits until the check has the wanted findings and exit code, and blames nothing else but the checks in also.
func (d *doctor) names(t *testing.T, cluster string, code int, also []string, want ...finding) {
	t.Helper()
	for _, w := range want {
		also = append(also, w.Check)
	}
	if d.afterOutage {
		also = append(also, "link-loss")
	}
	got := d.await(t, cluster, nil, func(got diagnosis) string {
		if i := slices.IndexFunc(want, func(w finding) bool { return !got.has(w) }); i >= 0 {
			return fmt.Sprintf("want %+v", want[i])
		}
		if stray := got.where(func(r finding) bool { return r.Status != "ok" && !slices.Contains(also, r.Check) }); len(stray) > 0 {
			return "want no finding of " + stray[0].Check
		}
		if got.code != code {
			return fmt.Sprint("want exit code ", code)
		}
		return ""
	})
	if len(want) > 0 {
		t.Logf("%s: %s", cluster, got)
	}
}

// clean waits until the check has no finding in any of the clusters.
func (d *doctor) clean(t *testing.T, clusters ...string) {
	t.Helper()
	for _, cluster := range clusters {
		d.names(t, cluster, 0, nil)
	}
}

// installDNS creates the objects of a cluster's CoreDNS and of Causeway's DNS servers. Process clusters run
// neither, and the check reads only their objects; the kind suite has the real ones.
func (d *doctor) installDNS(t *testing.T) {
	const objects = `
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns, namespace: kube-system}
data:
  Corefile: |
    .:53 {
        kubernetes cluster.local in-addr.arpa ip6.arpa
        forward . /etc/resolv.conf
        reload
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      containers: [{name: coredns, image: coredns}]
      volumes: [{name: config, configMap: {name: coredns}}]
---
apiVersion: v1
kind: Service
metadata: {name: causeway-dns, namespace: causeway-system}
spec:
  ports: [{name: dns, port: 53, protocol: UDP}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: causeway-dns, namespace: causeway-system, labels: {kubernetes.io/service-name: causeway-dns}}
addressType: IPv4
endpoints: [{addresses: [192.0.2.53]}]
`
	for name, c := range d.world.Clusters {
		noError(t, c.Apply(t.Context(), objects))
		d.run(t, name, "dns", "install")
	}
}

func (d *doctor) run(t *testing.T, cluster string, args ...string) string {
	t.Helper()
	out, err := d.ctl(t, cluster, args...)
	if err != nil {
		t.Fatalf("causewayctl %v: %v\n%s", args, err, out)
	}
	return out
}

func (d *doctor) healthy(t *testing.T) {
	d.clean(t, "us-east", "us-west", "eu-west")
	began := time.Now()
	out := d.run(t, "eu-west", "check", "--strict", "--wait", "30s")
	t.Logf("after %s:\n%s", time.Since(began), out)
	for from := range d.world.Clusters {
		for to := range d.world.Clusters {
			if link := from + " -> " + to + ": up"; from != to && !strings.Contains(out, link) {
				t.Errorf("%q is missing", link)
			}
		}
	}
	pre := d.diagnose(t, "eu-west", testbed.Admin(), "--pre")
	if pre.code != 0 || !pre.has(finding{"not-installed", "warning", "demo", "without --pre"}) || len(pre.where(func(r finding) bool { return r.Status != "ok" })) != 1 {
		t.Errorf("--pre: %s", pre)
	}
}

func (d *doctor) followsService(t *testing.T) {
	follow := func(service string, code int, want ...finding) {
		t.Helper()
		d.await(t, "eu-west", []string{"--service", service}, func(got diagnosis) string {
			if i := slices.IndexFunc(want, func(w finding) bool { return !got.has(w) }); i >= 0 || got.code != code {
				return fmt.Sprintf("want exit code %d and %+v", code, want)
			}
			return ""
		})
	}
	follow("shop/checkout", 0,
		finding{"service-import", "ok", "us-east, us-west", ""}, finding{"service-name", "ok", "checkout.shop.svc.clusterset.local stands for 10.96.", ""},
		finding{"service-gateways", "ok", d.Gateways["eu-west"][0].Spec.Addr.String(), ""}, finding{"service-route", "ok", "port 80 goes to us-east (100%)", ""},
		finding{"service-pods", "ok", "2 of 2 pods are ready in us-west", ""})
	follow("bank/vault", 2, finding{"service-import", "failed", "no namespace bank", "kubectl create namespace bank"})
	follow("shop/cart", 2, finding{"service-import", "failed", "no ServiceImport shop/cart", "Create a ServiceExport"})
	noError(t, d.world.Clusters["us-east"].Apply(t.Context(), `
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec: {selector: {app: mistyped}, ports: [{port: 80}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: cart, namespace: shop}
`))
	follow("shop/cart", 2, finding{"service-route", "failed", "us-east (NoReadyEndpoints)", "Make a pod ready"}, finding{"service-pods", "warning", "us-east has no ready pod", "selector"})
	d.names(t, "eu-west", 0, nil, finding{"calls", "warning", "No pod is ready in any cluster", "Check the pods of shop/cart"}) // only an advisory, since nobody calls
	d.kubectl(t, "us-east", "--namespace", "shop", "delete", "serviceexport", "cart")
	d.clean(t, "eu-west")
}

func (d *doctor) fewPermissions(t *testing.T) {
	d.kubectl(t, "eu-west", "create", "clusterrolebinding", "viewer", "--clusterrole=view", "--user=viewer")
	eventually(t, 30*time.Second, func() string {
		got := d.diagnose(t, "eu-west", testbed.Identity{User: "viewer"})
		for _, want := range []finding{
			{"operators", "ok", "", ""}, {"store", "ok", "", ""}, {"link", "ok", "eu-west -> us-east", ""}, {"dns", "ok", "forwarding", ""},
			{"versions", "skipped", "pods/proxy", "permission"}, {"expiry", "skipped", "secrets", "permission"}, {"link", "skipped", "links from other clusters", "permission"},
		} {
			if !got.has(want) || got.code != 3 {
				return fmt.Sprintf("want exit code 3 and %+v, got %s", want, got)
			}
		}
		return ""
	})
	if got := d.diagnose(t, "eu-west", testbed.Identity{User: "nobody"}, "--service", "shop/checkout"); got.code != 3 || !got.has(finding{"meshfederation", "skipped", "forbidden", "permission"}) {
		t.Errorf("without any permission: %s", got)
	}
}

func (d *doctor) bundles(t *testing.T) {
	var files map[string]string
	eventually(t, time.Minute, func() string { // a starved leader may lose its Lease meanwhile
		name := filepath.Join(t.TempDir(), "bundle.tar.gz")
		t.Log(d.run(t, "eu-west", "support-bundle", name))
		var err error
		files, err = archive.Read(name)
		noError(t, err)
		leader := "pods/causeway-" + strings.TrimPrefix(d.leader(t, "eu-west").Name, "eu-west-")
		for file, want := range map[string]string{
			"check.json": "us-east -> us-west", "objects/meshfederations.json": "mesh.example.org", "objects/derived-endpointslices.json": "checkout", "events/federation.json": "MeshFederation",
			leader + "/status.json": "Reachable", leader + "/explain.json": "shop/checkout", leader + "/metrics.txt": "causeway_gossip_clock_skew_seconds",
			"pods/causeway-gateway-1/config.json": "checkout", "pods/causeway-gateway-2/tunnels.json": "us-west",
			"errors.txt": "pods/causeway-gateway-1/main.log: ", // there is no kubelet
		} {
			if !strings.Contains(files["causeway-support/"+file], want) {
				return fmt.Sprintf("%s lacks %q; the check said:\n%s", file, want, files["causeway-support/check.txt"])
			}
		}
		return ""
	})
	for line := range strings.Lines(files["causeway-support/errors.txt"]) {
		if !strings.Contains(line, "/main.log: ") {
			t.Errorf("not collected: %s", line)
		}
	}
	key := d.kubectl(t, "eu-west", "-n", mesh.Namespace, "get", "secret", "causeway-ca", "-o", `jsonpath={.data.tls\.key}`)
	for file, content := range files {
		if strings.Contains(content, key) || strings.Contains(content, "PRIVATE KEY") {
			t.Errorf("%s has a private key", file)
		}
		if strings.HasPrefix(file, "causeway-support/pods/") && strings.Contains(content, "[redacted]") {
			t.Errorf("%s has lost something that is no secret", file)
		}
	}
}

func (d *doctor) notForwarded(t *testing.T) {
	d.run(t, "eu-west", "dns", "remove")
	defer func() {
		d.run(t, "eu-west", "dns", "install")
		d.clean(t, "eu-west")
	}()
	d.names(t, "eu-west", 2, nil, finding{"dns", "failed", "does not forward clusterset.local", "causewayctl dns install"})
}

func (d *doctor) missingCRD(t *testing.T) {
	d.kubectl(t, "us-west", "delete", "crd", "failoverdrills.federation.causeway.dev")
	defer func() {
		crd, err := fs.ReadFile(config.Files, "crd/federation.causeway.dev_failoverdrills.yaml")
		noError(t, err)
		noError(t, d.world.Clusters["us-west"].InstallCRDs(t.Context(), crd))
		d.clean(t, "us-west")
	}()
	d.names(t, "us-west", 2, nil, finding{"crds", "failed", "failoverdrills.federation.causeway.dev", "config/crd"})
}

// issueFrom gives a cluster's issuer a new intermediate CA under root, and has its certificates reissued.
func (d *doctor) issueFrom(t *testing.T, cluster string, root *pki.Authority, name string) {
	t.Helper()
	ca, err := root.Intermediate(name)
	noError(t, err)
	encode := base64.StdEncoding.EncodeToString
	d.kubectl(t, cluster, "-n", mesh.Namespace, "patch", "secret", "causeway-ca", "--type=merge", "-p",
		fmt.Sprintf(`{"data":{"tls.crt":%q,"tls.key":%q}}`, encode(slices.Concat(ca.CertPEM, root.CertPEM)), encode(ca.KeyPEM)))
	// As `cmctl renew` does.
	issuing := fmt.Sprintf(`[{"op":"add","path":"/status/conditions/-","value":{"type":"Issuing","status":"True","reason":"ManuallyTriggered","message":"by a test","lastTransitionTime":%q}}]`, time.Now().UTC().Format(time.RFC3339))
	for _, certificate := range []string{"causeway-operator", "causeway-gateway"} {
		d.kubectl(t, cluster, "-n", mesh.Namespace, "patch", "certificate", certificate, "--subresource=status", "--type=json", "-p", issuing)
	}
}

func (d *doctor) expiringCA(t *testing.T) {
	root := d.Root()
	root.Validity = 5 * 24 * time.Hour
	d.issueFrom(t, "us-east", root, "short-lived")
	defer func() {
		d.issueFrom(t, "us-east", d.Root(), "renewed")
		d.clean(t, "us-east")
	}()
	d.names(t, "us-east", 0, nil, finding{"expiry", "warning", `the intermediate CA, "short-lived", expires in 4d23h`, "causewayctl trust rotate intermediate"})
	if got := d.diagnose(t, "us-east", testbed.Admin(), "--strict"); got.code != 2 {
		t.Errorf("--strict: %s", got)
	}
}

func (d *doctor) storeDown(t *testing.T) {
	d.Store.Kill()
	defer func() {
		noError(t, d.StartStore(t.Context()))
		d.clean(t, "us-east", "us-west", "eu-west")
	}()
	d.names(t, "eu-west", 2, nil, finding{"store", "failed", "Unreachable", "Start the policy store, or let the operators' pods reach it at https://10.40.0.1:2379"})
}

func (d *doctor) duplicateName(t *testing.T) {
	rejoinAs := func(name string) {
		d.kubectl(t, "us-west", "delete", "meshfederation", "demo", "--timeout=60s")
		noError(t, d.ApplySample(t.Context(), d.world.Clusters["us-west"], "meshfederation-"+name+".yaml"))
	}
	rejoinAs("us-east")
	defer func() {
		rejoinAs("us-west")
		d.clean(t, "us-west", "us-east", "eu-west")
	}()
	d.names(t, "us-west", 2, []string{"gossip", "gateway-feed", "link", "clock-skew"}, finding{"cluster-name", "failed", `"us-east" in federation "demo" belongs to`, "spec.cluster.name that no member has"})
}

func (d *doctor) versionSkew(t *testing.T) {
	other := filepath.Join(t.TempDir(), "causeway-gateway")
	const stamp = "-s -w -X github.com/causeway-mesh/causeway/federation/version.Version=v0.0.1"
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", other, "-ldflags", stamp, "../../cmd/causeway-gateway").CombinedOutput(); err != nil {
		t.Fatalf("building a gateway of another version: %v\n%s", err, out)
	}
	c := d.world.Clusters["us-west"]
	d.Amend = func(c *testbed.Command) { c.Path = other }
	defer func() {
		d.Amend = nil
		noError(t, d.ReplaceGateway(t.Context(), c, 2))
		d.clean(t, "us-west")
	}()
	noError(t, d.ReplaceGateway(t.Context(), c, 2))
	d.names(t, "us-west", 0, nil, finding{"versions", "warning", "v0.0.1 on causeway-gateway-2", "Finish the upgrade"})
}

func (d *doctor) skewedClock(t *testing.T) {
	shift := func(by time.Duration) {
		for _, pod := range d.Operators["us-west"] {
			noError(t, pod.Process.ShiftClock(by))
		}
	}
	shift(-45 * time.Second) // its Lease looks expired, but certificates, which begin a minute early, stay valid
	defer shift(0)           // peers learn that with the next report of links, which the next fault causes
	d.names(t, "eu-west", 0, nil, finding{"clock-skew", "warning", "the clock of us-west is 4", "Synchronize the nodes of us-west"})
	d.names(t, "us-west", 0, nil, finding{"clock-skew", "warning", "s behind those of eu-west, us-east", "Synchronize this cluster's nodes"})
}

func (d *doctor) blockedPort(t *testing.T) {
	d.world.WAN.Sift(func(p wan.Packet) bool {
		segment, ok := wan.ParseTCP(p.IP)
		return ok && p.From == "eu-west" && p.To == "us-west" && segment.Dst.Port() == 15443
	})
	defer func() {
		d.world.WAN.Sift(nil)
		d.clean(t, "eu-west", "us-west", "us-east")
	}()
	open := "Allow TCP from the pods of eu-west to " + d.Gateways["us-west"][0].Spec.Addr.String() + ":15443"
	d.names(t, "eu-west", 2, []string{"clock-skew"}, finding{"link", "failed", "eu-west -> us-west: the gateway port is blocked", open}, finding{"link", "ok", "us-west -> eu-west: up", ""})
	d.names(t, "us-east", 2, []string{"clock-skew"}, finding{"link", "failed", "eu-west -> us-west: down, as eu-west reports", open})
}

func (d *doctor) oneWayLoss(t *testing.T) {
	d.link(t, "us-east>us-west loss 30%")
	defer func() {
		d.link(t, "us-east>us-west clear")
		d.link(t, "us-east>eu-west clear")
		d.clean(t, "us-east", "eu-west")
	}()
	d.await(t, "us-east", nil, func(got diagnosis) string {
		if !got.has(finding{"link-loss", "warning", "us-east -> us-west", "congestion"}) {
			return "want the loss towards us-west"
		}
		return ""
	})
	d.link(t, "us-east>us-west clear")
	d.link(t, "us-east>eu-west down")
	d.names(t, "us-east", 2, []string{"clock-skew"},
		finding{"link", "failed", "us-east -> eu-west: LinkDown: one way only", "Packets from us-east to eu-west are lost"},
		finding{"link", "skipped", "eu-west -> us-east: no current report", "Run the check in eu-west"})
}

func (d *doctor) operatorsDown(t *testing.T) {
	c := d.world.Clusters["eu-west"]
	for _, pod := range d.Operators["eu-west"] {
		pod.Process.Kill() // a leader that is stopped hands over, and the standby would write a status of its own
	}
	d.names(t, "eu-west", 2, []string{"cluster-name", "gateway-feed", "gossip", "clock-skew"},
		finding{"operators", "failed", "0 of 2 are ready", "describe pods"}, finding{"leader", "failed", "no operator leads", "logs"},
		finding{"store", "skipped", "the last one reported Connected", "Repair the operator"}, finding{"dns", "skipped", "query: ", "Repair the operator"},
		finding{"expiry", "ok", "eu-west intermediate", ""}, finding{"link", "ok", "eu-west -> us-east: up", ""})
	d.names(t, "us-east", 3, []string{"clock-skew", "link"}, finding{"peer-operator", "warning", "eu-west", "Run the check in eu-west"})

	// The operators that take their place are of the previous release, if hack/previous.sh has built it.
	var want []finding
	previous := filepath.Join(d.bin, "previous", "causeway-operator")
	if _, err := os.Stat(previous); err == nil {
		d.Amend = func(c *testbed.Command) { c.Path = previous }
		defer func() { d.Amend = nil }()
		want = []finding{{"versions", "warning", "causeway-operator-1", "Finish the upgrade"}}
	}
	for n, pod := range slices.Clone(d.Operators["eu-west"]) {
		noError(t, pod.Delete(t.Context()))
		noError(t, d.StartOperator(t.Context(), c, n+1))
	}
	d.names(t, "eu-west", 0, nil, want...)
}

func (d *doctor) wrongCA(t *testing.T) {
	foreign, err := pki.NewAuthority("another root")
	noError(t, err)
	d.issueFrom(t, "us-west", foreign, "under another root")
	also := []string{"link", "gateway-feed", "gossip", "clock-skew", "peer-operator", "agreement"}
	d.names(t, "us-west", 2, also, finding{"trust", "failed", "between this cluster and eu-west, us-east", "Give the issuer of this cluster a CA under the federation's root"})
	d.names(t, "us-east", 2, also, finding{"trust", "failed", "between this cluster and us-west", "Give the issuer of us-west a CA under the federation's root"})
}
