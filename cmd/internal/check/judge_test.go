package check

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

const day = 24 * time.Hour

var errForbidden = apierrors.NewForbidden(schema.GroupResource{Resource: "things"}, "", errors.New("no"))

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// healthy is the cluster "a" with so many peers, "b", "c", "p2" and on, and the guide's trial CAs.
func healthy(peers int) *Facts {
	now := time.Now()
	root, storeCA := must(pki.NewAuthority("root")), must(pki.NewAuthority("store"))
	ca := must(root.Intermediate("intermediate"))
	issued := Fact[*certmanager.Certificate]{Value: &certmanager.Certificate{Status: certmanager.CertificateStatus{
		Conditions: []certmanager.CertificateCondition{{Type: certmanager.CertificateConditionReady, Status: cmmeta.ConditionTrue}},
		NotAfter:   ptr.To(metav1.NewTime(now.Add(day))), RenewalTime: ptr.To(metav1.NewTime(now.Add(16 * time.Hour))),
	}}}
	mesh := api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: "demo"}, Spec: api.MeshFederationSpec{Cluster: api.ClusterIdentity{Name: "a"}}}
	for _, kind := range []string{api.ConditionReady, api.ConditionPolicyStoreReady, api.ConditionRegistered, api.ConditionGatewaysReady, api.ConditionGossipReady} {
		mesh.Status.Conditions = append(mesh.Status.Conditions, metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: "Fine"})
	}
	f := &Facts{
		Namespace: "causeway-system", ClientVersion: "v1", Kubernetes: "v1.33.2-gke.100", Now: now, Leader: "op",
		CertManager: Read(true, nil), Federations: Read([]api.MeshFederation{mesh}, nil), Issuers: Read([]Issuer{{Kind: "Issuer", Name: "ca", Ready: true}}, nil),
		InUse: Read(explain.Certificates{
			Identity: explain.CertificatesIn(slices.Concat(must(ca.Issue(pki.Subject{})).CertPEM, ca.CertPEM)), Roots: map[string][][]byte{"td": explain.CertificatesIn(root.CertPEM)},
			StoreClient: explain.CertificatesIn(must(storeCA.Issue(pki.Subject{CommonName: "a"})).CertPEM), StoreRoots: explain.CertificatesIn(storeCA.CertPEM),
		}, nil),
		DNS:          Read([]clusterdns.Finding{{Name: "forwarding", OK: true}}, nil),
		Lease:        Read(&coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: ptr.To(metav1.NewMicroTime(now)), LeaseDurationSeconds: ptr.To[int32](5)}}, nil),
		Operators:    Read([]Pod{{Name: "op", Ready: true, Version: Read("v1", nil)}}, nil),
		Gateways:     Read([]Pod{{Name: "gw", Ready: true, Version: Read("v1", nil), Paths: Read([]Path{{Cluster: "b", Address: "b:1", State: "Up"}}, nil)}}, nil),
		Certificates: map[string]Fact[*certmanager.Certificate]{api.CertificateOperator: issued, api.CertificateGateway: issued},
		Skew:         Read(map[string]time.Duration{}, nil),
		Service: &Service{
			Name: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Namespace: Read(&corev1.Namespace{}, nil),
			Import: Read(&mcs.ServiceImport{
				Spec:   mcs.ServiceImportSpec{IPs: []string{"10.96.0.9"}},
				Status: mcs.ServiceImportStatus{Conditions: []metav1.Condition{{Type: "Ready", Status: metav1.ConditionTrue}}},
			}, nil),
			Slices: Read([]discoveryv1.EndpointSlice{{Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.1"}}}}}, nil),
		},
	}
	status := explain.Status{Leading: true, Cluster: "a", Members: []explain.Member{{Name: "a", Self: true, Gateways: []string{"a:1"}}}, Services: []explain.Service{{
		Service: "shop/checkout", Port: 80, Goes: "b", Candidates: []explain.Candidate{{Cluster: "b", In: true, HealthKnown: true, Ready: 2, Total: 2, Share: 1}},
	}}}
	for i := range peers {
		name := fmt.Sprint("p", i)
		if i < 2 {
			name = string(rune('b' + i))
		}
		status.Members = append(status.Members, explain.Member{Name: name, Verdict: "Reachable", Reason: "Answers", AgeMS: 60_000, Gateways: []string{name + ":1"}})
		f.Skew.Value[name] = -30 * time.Millisecond
	}
	for _, from := range status.Members {
		for _, to := range status.Members {
			if from.Name != to.Name {
				status.Matrix = append(status.Matrix, explain.Leg{From: from.Name, To: to.Name, State: "Up", AgeMS: 1000})
			}
		}
	}
	f.Status.Value = status
	return f
}

func (f *Facts) linkToBDown(reason string) {
	b := &f.Status.Value.Members[1]
	b.Verdict, b.Reason, b.AgeMS = "LinkDown", reason, 8000
}

func (f *Facts) leg(from, to string) *explain.Leg {
	matrix := f.Status.Value.Matrix
	return &matrix[slices.IndexFunc(matrix, func(l explain.Leg) bool { return l.From == from && l.To == to })]
}

// silenceB has b's last reports older than the verdict on it.
func (f *Facts) silenceB(reason string) {
	f.linkToBDown(reason)
	f.leg("b", "a").AgeMS, f.leg("b", "c").AgeMS = 9000, 9000
}

func (f *Facts) set(kind, reason string) {
	c := conditionOf(f.Federation(), kind)
	c.Status, c.Reason = metav1.ConditionFalse, reason
}

// join makes "a" a cluster that a token has admitted.
func (f *Facts) join() {
	mesh := f.Federation()
	mesh.Spec.Join = &api.Join{}
	mesh.Status.Conditions = append(mesh.Status.Conditions, metav1.Condition{Type: api.ConditionJoined, Status: metav1.ConditionTrue, Reason: api.ReasonAdmitted})
}

// findings are all results but OK, as "status check: message | fix".
func findings(t *testing.T, r Report) (out []string) {
	t.Helper()
	for _, g := range r.Groups {
		for _, one := range g.Results {
			if one.Status == OK {
				continue
			}
			if one.Fix == "" {
				t.Errorf("%+v has no fix", one)
			}
			out = append(out, fmt.Sprintf("%s %s: %s | %s", one.Status, one.Check, one.Message, one.Fix))
		}
	}
	return out
}

// matches says whether text starts with the first part of want and has the others, which * separates.
func matches(text, want string) bool {
	parts := strings.Split(want, "*")
	return strings.HasPrefix(text, parts[0]) && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

func TestEachFaultHasExactlyItsFindings(t *testing.T) {
	silentB := []string{"skipped link: b -> a: no current report", "skipped link: b -> c"}
	for name, c := range map[string]struct {
		plant func(*Facts)
		want  []string
	}{
		"none":            {func(*Facts) {}, nil},
		"old Kubernetes":  {func(f *Facts) { f.Kubernetes = "v1.29.9" }, []string{"failed kubernetes-version"}},
		"old MCS CRDs":    {func(f *Facts) { f.Kinds.Value.Outdated = []string{"serviceimports"} }, []string{"failed crds*--upgrade-mcs"}},
		"no cert-manager": {func(f *Facts) { f.CertManager.Value = false }, []string{"failed cert-manager"}},
		"one pod unready": {
			func(f *Facts) {
				f.Gateways.Value = append(f.Gateways.Value, Pod{Name: "gw-1", Problem: "ImagePullBackOff"})
			},
			[]string{"warning gateways: 1 of 2*gw-1: ImagePullBackOff"},
		},
		"a gateway that was killed for memory": {
			func(f *Facts) { f.Gateways.Value[0].OutOfMemory = "512Mi" },
			[]string{"warning gateways*lack of memory, with the limit 512Mi*gateway.resources.limits.memory"},
		},
		"a gateway without a way out": {
			func(f *Facts) {
				f.Status.Value.Gateways = append(f.Status.Value.Gateways, explain.Gateway{Instance: "gw-1", Connected: true, Isolated: true})
			},
			[]string{"warning gateway-isolated*gw-1 reaches no other cluster"},
		},
		"another causewayctl": {func(f *Facts) { f.ClientVersion = "v2" }, []string{"warning versions*runs v1, but causewayctl is v2"}},
		"a pod does not answer": {
			func(f *Facts) { f.Gateways.Value[0].Version = Read("", context.DeadlineExceeded) }, []string{"skipped versions*--timeout"},
		},
		"not installed": {func(f *Facts) { f.Federations.Value = nil }, []string{"failed meshfederation*--pre"}},
		"spec not seen": {func(f *Facts) { f.Federation().Generation = 2 }, []string{"failed meshfederation*current spec"}},
		"spec not seen, beside a second object": {
			func(f *Facts) {
				f.Federation().Generation = 2
				f.Federations.Value = append(f.Federations.Value, *f.Federation())
			},
			[]string{"failed meshfederation*current spec"},
		},
		"no issuer":       {func(f *Facts) { f.Issuers.Value = nil }, []string{"failed issuer: ClusterIssuer*issuerRef"}},
		"external issuer": {func(f *Facts) { f.Issuers.Value, f.Federation().Spec.IssuerRef.Group = nil, "awspca.cert-manager.io" }, nil},
		"renewal overdue": {func(f *Facts) { f.Now = f.Now.Add(17 * time.Hour) }, []string{"warning identity*overdue", "warning identity*overdue"}},
		"an old root beside the one in use": {func(f *Facts) {
			f.InUse.Value.Roots["td"] = append(f.InUse.Value.Roots["td"], explain.CertificatesIn(must(pki.NewAuthorityFor("old", time.Hour)).CertPEM)...)
		}, nil},
		"the root in use ends beside a new one": {func(f *Facts) {
			old := must(pki.NewAuthorityFor("old", 10*day))
			f.InUse.Value.Identity = explain.CertificatesIn(must(old.Issue(pki.Subject{})).CertPEM)
			f.InUse.Value.Roots["td"] = append(f.InUse.Value.Roots["td"], explain.CertificatesIn(old.CertPEM)...)
		}, []string{`warning expiry: the root CA of td, "old", expires in 9d`}},
		"a short-lived client certificate that is fresh": {func(f *Facts) {
			f.InUse.Value.StoreClient = explain.CertificatesIn(must(must(pki.NewAuthorityFor("store", day)).Issue(pki.Subject{})).CertPEM)
		}, nil},
		"an expired store CA": {func(f *Facts) {
			f.InUse.Value.StoreRoots = explain.CertificatesIn(must(pki.NewAuthorityFor("gone", -time.Second)).CertPEM)
		}, []string{`failed expiry: the store's CA, "gone", expired`}},
		"our CA is wrong, so that we know no peer": {func(f *Facts) {
			f.Status.Value.Members, f.InUse.Value.Untrusted = f.Status.Value.Members[:1], map[string]string{"b": "unknown authority", "c": "unknown authority"}
		}, []string{"failed trust*this cluster and b, c: unknown authority*issuer of this cluster a CA"}},
		"a member is too old":      {func(f *Facts) { f.Status.Value.Members[1].Outdated = true }, []string{"failed versions*cluster b*one release at a time"}},
		"so is a gateway":          {func(f *Facts) { f.Gateways.Value[0].Version.Value = "ac1588cf (ac1588cf)" }, []string{"failed versions*older than release*one release at a time"}},
		"a newcomer's CA is wrong": {func(f *Facts) { f.InUse.Value.Untrusted = map[string]string{"d": "unknown authority"} }, []string{"failed trust*issuer of d a CA"}},
		"a member goes by other locations": {func(f *Facts) {
			f.Status.Value.Disagreements = []explain.Disagreement{{Cluster: "b", Locations: true}}
		}, []string{"warning agreement*b goes by other locations*causewayctl authors"}},
		"it does so because its CA is wrong": {func(f *Facts) {
			f.Status.Value.Disagreements = []explain.Disagreement{{Cluster: "b", Locations: true}}
			f.InUse.Value.Untrusted = map[string]string{"b": "unknown authority"}
		}, []string{"warning agreement*`trust` first", "failed trust*issuer of b a CA"}},
		"name taken": {func(f *Facts) {
			f.set(api.ConditionRegistered, api.ReasonNameConflict)
			f.set(api.ConditionGatewaysReady, api.ReasonGatewayUntrusted)
		}, []string{"failed cluster-name*remove-cluster a", "failed gateway-feed*name first", "skipped clock-skew*name first", "skipped link*name first"}},
		"store rewound":          {func(f *Facts) { f.set(api.ConditionPolicyStoreReady, api.ReasonRewound) }, []string{"failed store*store accept"}},
		"a newer version reason": {func(f *Facts) { f.set(api.ConditionRegistered, "Unheard") }, []string{"failed cluster-name: Unheard*conditions.md"}},
		"a peer's clock":         {func(f *Facts) { f.Skew.Value["c"] = 6 * time.Minute }, []string{"failed clock-skew: the clock of c is 6m0s ahead*nodes of c"}},
		"our clock": {
			func(f *Facts) { f.Skew.Value["b"], f.Skew.Value["c"] = time.Minute, time.Minute }, []string{"warning clock-skew: this cluster's clock is 1m0s behind"},
		},
		"this machine's clock": {func(f *Facts) { f.ClockAhead = -time.Minute }, []string{"warning local-clock*1m0s behind"}},
		"DNS of an unknown kind": {
			func(f *Facts) { f.DNS.Value[0] = clusterdns.Finding{Err: errors.New("OpenShift")} }, []string{"warning dns*by hand", "warning service-name"},
		},
		"DNS of an unknown kind that resolves": {func(f *Facts) {
			f.DNS.Value[0], f.DNSQuery.Value = clusterdns.Finding{Err: errors.New("OpenShift")}, explain.DNS{Resolves: true, Reason: api.ReasonResolved}
		}, nil},
		"a forwarding rule without effect": {
			func(f *Facts) { f.DNSQuery.Value = explain.DNS{Reason: api.ReasonNotForwarded, Message: "cause"} },
			[]string{"failed dns: query: cause*The rule is there*causewayctl bind", "failed service-name"},
		},
		"ready DNS servers that do not answer": {
			func(f *Facts) {
				f.DNSQuery.Value = explain.DNS{Reason: api.ReasonServersUnreachable, Message: "cause", Remedy: "Remedy."}
			},
			[]string{"failed dns: query: cause | Remedy.", "failed service-name"},
		},
		"the operator may not be asked for a query": {func(f *Facts) { f.DNSQuery.Err = errForbidden }, []string{"skipped dns: query*permission", "skipped service-name"}},
		"DNSReady is left from a newer operator": {func(f *Facts) {
			f.Federation().Status.Conditions = append(f.Federation().Status.Conditions, metav1.Condition{Type: api.ConditionDNSReady, Status: metav1.ConditionFalse})
		}, nil},
		"DNS may not be read": {
			func(f *Facts) { f.DNS.Value[0] = clusterdns.Finding{Err: fmt.Errorf("looking: %w", errForbidden)} }, []string{"skipped dns*permission", "skipped service-name"},
		},
		"one of a peer's gateways is blocked": {func(f *Facts) {
			f.Gateways.Value[0].Paths.Value = append(f.Gateways.Value[0].Paths.Value, Path{Cluster: "b", Address: "b:2", State: "Down", Cause: "timeout"})
		}, []string{"warning link: a -> b: some tunnels are down: b:2 (timeout)"}},
		"the port is blocked": {
			func(f *Facts) { f.linkToBDown("TheyDoNotHearUs") }, []string{"skipped clock-skew", "failed link: a -> b: the gateway port is blocked*Allow TCP from the pods of a to b:1"},
		},
		"packets are lost one way": {
			func(f *Facts) { f.silenceB("TheyDoNotHearUs") }, append([]string{"skipped clock-skew", "failed link: a -> b*Packets from a to b are lost"}, silentB...),
		},
		"we are cut off":                  {func(f *Facts) { f.silenceB("WeMayBeCutOff") }, append([]string{"skipped clock-skew", "failed link: a -> b*uplink"}, silentB...)},
		"two others are apart":            {func(f *Facts) { f.leg("c", "b").State = "Down" }, []string{"failed link: c -> b: down, as c reports*pods of c to b:1"}},
		"loss towards us":                 {func(f *Facts) { f.leg("c", "a").Loss = 0.2 }, []string{"warning link-loss: c -> a: 20%"}},
		"a Lease that only seems expired": {func(f *Facts) { f.Lease.Value.Spec.RenewTime.Time = f.Now.Add(-time.Hour) }, nil},
		"no leader": {func(f *Facts) {
			f.Lease.Value.Spec.RenewTime.Time, f.Status, f.Skew.Err = f.Now.Add(-time.Minute), Read(explain.Status{}, ErrNoLeader), ErrNoLeader
		}, []string{
			"failed leader", "skipped store*the last one reported", "skipped cluster-name", "skipped gateway-feed", "skipped gossip", "skipped clock-skew",
			"skipped link: links from other clusters", "skipped service-route",
		}},
		"pods refuse": {
			func(f *Facts) { f.Status.Value.Services[0].Candidates[0].ErrorsPerMille = ptr.To[uint16](1000) }, []string{"warning service-pods*100%*NetworkPolicies"},
		},
		"only a last resort": {func(f *Facts) {
			c := &f.Status.Value.Services[0].Candidates[0]
			c.LastResort, c.Reason = true, "Drained"
		}, []string{"warning service-route*b (Drained)"}},
		"a cluster that has joined by a token": {func(f *Facts) { f.join() }, nil},
		"a refused token": {func(f *Facts) {
			f.join()
			f.set(api.ConditionJoined, api.ReasonTokenUsed)
		}, []string{"failed admission: TokenUsed*token create"}},
		"the built-in store is down": {func(f *Facts) {
			f.join()
			f.set(api.ConditionPolicyStoreReady, api.ReasonUnreachable)
		}, []string{"failed store*causeway-store-0"}},
		"an admitted member without an entry in locations": {func(f *Facts) {
			f.join()
			f.Federation().Spec.Authority = &api.Authority{Locations: []api.ClusterLocation{{Cluster: "a"}}}
			f.Federation().Status.Members = []api.MemberStatus{{Name: "a"}, {Name: "b"}}
		}, nil},
		"an admitted member has another root": {func(f *Facts) {
			f.join()
			f.InUse.Value.Untrusted = map[string]string{"b": "unknown authority"}
		}, []string{"failed trust*that b is admitted"}},
		"a peer that only dials out is not heard": {func(f *Facts) {
			f.Status.Value.Members[1].Gateways = []string{"gw.outbound-only.invalid.:15443"}
			f.linkToBDown("OthersReachIt")
			f.leg("c", "b").State = "Down"
		}, []string{"skipped clock-skew", "failed link: a -> b: LinkDown*b only dials out", "failed link: c -> b*b only dials out"}},
		"a causewayctl without a commit": {func(f *Facts) {
			f.Operators.Value[0].Version.Value, f.Gateways.Value[0].Version.Value = "v1 (abc)", "v1 (abc)"
		}, nil},
		"an export without a Service": {func(f *Facts) {
			f.Service.Import.Value = nil
			f.Service.Export.Value = &mcs.ServiceExport{Status: mcs.ServiceExportStatus{Conditions: []metav1.Condition{
				{Type: "Valid", Status: metav1.ConditionFalse, Reason: "NoService"}, {Type: "Conflict", Status: metav1.ConditionFalse},
			}}}
		}, []string{"failed service-export: NoService", "failed service-import"}},
		"a headless import without pods": {func(f *Facts) {
			f.Service.Import.Value.Spec, f.Service.Slices.Value = mcs.ServiceImportSpec{Type: mcs.Headless}, nil
		}, []string{"failed service-pods"}},
		"an empty cluster before an installation": {func(f *Facts) {
			f.Pre, f.Federations.Value, f.Issuers.Value, f.InUse.Value = true, nil, nil, explain.Certificates{}
			f.Kinds.Value.Missing, f.Denied.Value = []string{"drains"}, []string{"clusterroles"}
		}, []string{"failed permissions*clusterroles"}},
		"half a store Secret before an installation": {func(f *Facts) {
			f.Pre, f.Federations.Value, f.InUse.Value.StoreRoots = true, nil, nil
		}, []string{"warning store-secret*ca.crt"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(2)
			c.plant(f)
			if got := findings(t, Judge(f)); !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		})
	}
}

func TestWhatCannotBeReadIsNeitherOKNorAFailure(t *testing.T) {
	f := healthy(2)
	denied := Fact[*certmanager.Certificate]{Err: errForbidden}
	*f = Facts{Kubernetes: f.Kubernetes, Service: &Service{}, Certificates: map[string]Fact[*certmanager.Certificate]{api.CertificateOperator: denied, api.CertificateGateway: denied}}
	for _, err := range []*error{
		&f.Kinds.Err, &f.CertManager.Err, &f.Federations.Err, &f.InUse.Err, &f.DNS.Err, &f.Lease.Err, &f.Operators.Err, &f.Gateways.Err, &f.Status.Err, &f.Skew.Err,
		&f.Service.Namespace.Err, &f.Service.Export.Err, &f.Service.Import.Err, &f.Service.Slices.Err,
	} {
		*err = errForbidden
	}
	r := Judge(f)
	if passed := r.Results(OK); r.Status != Skipped || len(passed) != 2 || passed[0].Check != "kubernetes-version" || passed[1].Check != "local-clock" {
		t.Errorf("%s, with %+v", r.Status, passed)
	}
}

func TestALargeFederationStaysLegible(t *testing.T) {
	f := healthy(249)
	if r := Judge(f); r.Status != OK || len(r.Results(OK)) > 40 || !slices.ContainsFunc(r.Results(OK), func(r Result) bool { return r.Message == "62250 of 62250 are healthy" }) {
		t.Errorf("%s, with %d results", r.Status, len(r.Results(OK)))
	}
	for i, l := range f.Status.Value.Matrix {
		if l.To == "p7" && l.From != "a" {
			f.Status.Value.Matrix[i].State = "Down"
		}
	}
	if got := findings(t, Judge(f)); len(got) != maxListed+1 || !strings.Contains(got[maxListed], "and 236 more") {
		t.Errorf("%q", got)
	}
}

func TestAPeersTextCannotControlTheTerminal(t *testing.T) {
	f := healthy(2)
	f.silenceB("Silent")
	f.Status.Value.Members[1].Cause = "\x1b[2J\nok\t%s\u202e" + strings.Repeat("é", 5000)
	got := Judge(f).Results(Failed)[0].Message
	if strings.ContainsAny(got, "\x1b\n\t\u202e") || !strings.Contains(got, "ok %s") || len([]rune(got)) > maxText {
		t.Errorf("%q", got)
	}
}

func TestEveryCheckIsInTheReference(t *testing.T) {
	page := string(must(os.ReadFile("../../../docs/reference/check.md")))
	seen := 0
	ast.Inspect(must(parser.ParseFile(token.NewFileSet(), "judge.go", nil, 0)), func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && fmt.Sprint(spec.Type) == "id" {
			seen++
			if name := strings.Trim(spec.Values[0].(*ast.BasicLit).Value, `"`); !strings.Contains(page, "`"+name+"` |") && !strings.Contains(page, "| `"+name+"`") {
				t.Errorf("no table has the check %s", name)
			}
		}
		return true
	})
	if seen == 0 {
		t.Error("judge.go declares no check")
	}
}
