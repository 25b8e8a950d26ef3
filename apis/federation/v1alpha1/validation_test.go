package v1alpha1_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

const root = "../../.."

// kube is a client of a real API server with our CRDs; nothing else runs.
var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS, controllertest.CertManager, controllertest.GatewayAPI))
}

func meshFederation() *api.MeshFederation {
	return &api.MeshFederation{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "f-"},
		Spec: api.MeshFederationSpec{
			Federation: "demo", Cluster: api.ClusterIdentity{Name: "us-east", Region: "us-east"}, TrustDomain: "mesh.example.org",
			PolicyStore: api.PolicyStore{Endpoints: []api.StoreEndpoint{"https://10.40.0.1:2379"}, TLSSecretRef: api.SecretReference{Name: "store"}},
			IssuerRef:   api.IssuerReference{Name: "causeway"},
		},
	}
}

func routingPolicy() *api.RoutingPolicy {
	return &api.RoutingPolicy{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "p-", Namespace: "default"},
		Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "checkout"}}, RoutingRules: api.RoutingRules{Regions: []api.RegionName{"us-east"}}},
	}
}

func refused(t *testing.T, o client.Object, says string) {
	t.Helper()
	err := kube.Create(context.Background(), o)
	if err == nil {
		t.Errorf("was taken; want a refusal that says %q", says)
		return
	}
	if !strings.Contains(err.Error(), says) {
		t.Errorf("the refusal does not say %q: %v", says, err)
	}
}

func TestGoodObjectsAreTakenWithDefaults(t *testing.T) {
	f := meshFederation()
	if err := kube.Create(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	if f.Spec.Gateway.Port != 15443 || f.Spec.IssuerRef.Kind != "Issuer" || f.Spec.Identity.Duration.Hours() != 24 {
		t.Errorf("defaults: %+v", f.Spec)
	}
	p := routingPolicy()
	if err := kube.Create(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if p.Spec.OnPartition != "" || p.Spec.MaxRecordAge != nil {
		t.Errorf("defaults: onPartition %q, maxRecordAge %v", p.Spec.OnPartition, p.Spec.MaxRecordAge)
	}
	if ref := p.Spec.TargetRefs[0]; ref.Kind != "ServiceImport" || ref.Group != "multicluster.x-k8s.io" {
		t.Errorf("defaults: %+v", ref)
	}
}

func TestMeshFederationRefusals(t *testing.T) {
	for says, change := range map[string]func(*api.MeshFederationSpec){
		"federation must be a DNS label":            func(s *api.MeshFederationSpec) { s.Federation = "Demo!" },
		"cluster.name must be a DNS label":          func(s *api.MeshFederationSpec) { s.Cluster.Name = "us_east" },
		"a region must look like a label value":     func(s *api.MeshFederationSpec) { s.Cluster.Region = "us east" },
		"trustDomain must be a SPIFFE trust domain": func(s *api.MeshFederationSpec) { s.TrustDomain = "spiffe://x" },
		"must be written https://host:port":         func(s *api.MeshFederationSpec) { s.PolicyStore.Endpoints = []api.StoreEndpoint{"http://10.0.0.1:2379"} },
		"spec.policyStore.endpoints":                func(s *api.MeshFederationSpec) { s.PolicyStore.Endpoints = nil },
		"unless spec.join names a token":            func(s *api.MeshFederationSpec) { s.PolicyStore = api.PolicyStore{} },
		"seeds must name other clusters": func(s *api.MeshFederationSpec) {
			s.Seeds = []api.Seed{{Cluster: "us-east", Addresses: []api.Address{"10.0.0.1"}}}
		},
		"a seed of another trust domain needs": func(s *api.MeshFederationSpec) {
			s.Seeds = []api.Seed{{Cluster: "x", TrustDomain: "other", Addresses: []api.Address{"10.0.0.1"}}}
		},
		"an address must be written host or host:port": func(s *api.MeshFederationSpec) {
			s.Gateway.Addresses = []api.GatewayAddress{{Instance: "g", Address: "a b"}}
		},
		"pem must hold at least one CERTIFICATE": func(s *api.MeshFederationSpec) { s.TrustBundles = []api.TrustBundle{{TrustDomain: "d", PEM: "x"}} },
	} {
		t.Run(says, func(t *testing.T) {
			f := meshFederation()
			change(&f.Spec)
			refused(t, f, says)
		})
	}
}

func TestIdentityCannotBeChanged(t *testing.T) {
	for says, change := range map[string]func(*api.MeshFederationSpec){
		"federation cannot be changed":   func(s *api.MeshFederationSpec) { s.Federation = "other" },
		"cluster.name cannot be changed": func(s *api.MeshFederationSpec) { s.Cluster.Name = "other" },
	} {
		f := meshFederation()
		if err := kube.Create(t.Context(), f); err != nil {
			t.Fatal(err)
		}
		change(&f.Spec)
		if err := kube.Update(t.Context(), f); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
}

func TestRoutingPolicyRefusals(t *testing.T) {
	for says, change := range map[string]func(*api.RoutingPolicySpec){
		"each region may stand only once": func(s *api.RoutingPolicySpec) { s.Regions = []api.RegionName{"a", "a"} },
		"needs either targetRefs":         func(s *api.RoutingPolicySpec) { s.TargetRefs = nil },
		"and not both":                    func(s *api.RoutingPolicySpec) { s.TargetSelector = &api.TargetSelector{} },
		"targetRefs must have the kind":   func(s *api.RoutingPolicySpec) { s.TargetRefs[0].Kind = "Service" },
		"targetRefs must have the group":  func(s *api.RoutingPolicySpec) { s.TargetRefs[0].Group = "apps" },
		"spec.onPartition":                func(s *api.RoutingPolicySpec) { s.OnPartition = "Ignore" },
		"an entry of near must be a service's name or namespace/name": func(s *api.RoutingPolicySpec) {
			s.Near = []api.NearService{"db", "data/db", "db.data.svc.clusterset.local"}
		},
		"so it excludes near": func(s *api.RoutingPolicySpec) {
			s.Near, s.Active = []api.NearService{"db"}, &api.ActiveCluster{Cluster: "us-east"}
		},
		"maxRecordAge must lie between 10s and 168h": func(s *api.RoutingPolicySpec) {
			s.MaxRecordAge = &metav1.Duration{Duration: 9 * time.Second}
		},
		"spec.rollout.waves": func(s *api.RoutingPolicySpec) { s.Rollout = &api.Rollout{} },
		"a wave must name a region or a cluster": func(s *api.RoutingPolicySpec) {
			s.Rollout = &api.Rollout{Waves: []api.RolloutWave{{}}}
		},
		"bake must lie between 0s and 24h": func(s *api.RoutingPolicySpec) {
			s.Rollout = rollout()
			s.Rollout.Bake = &metav1.Duration{Duration: 25 * time.Hour}
		},
		"maxErrorRate must be written in percent": func(s *api.RoutingPolicySpec) { s.Rollout = rollout(); s.Rollout.MaxErrorRate = "0.01" },
		"maxLatency must lie between 1ms and 1m": func(s *api.RoutingPolicySpec) {
			s.Rollout = rollout()
			s.Rollout.MaxLatency = &metav1.Duration{Duration: 2 * time.Minute}
		},
		"a cluster name must be a DNS label":        func(s *api.RoutingPolicySpec) { s.Rollout = rollout(); s.Rollout.Waves[0].Clusters[0] = "US" },
		"each ServiceImport may be named only once": func(s *api.RoutingPolicySpec) { s.TargetRefs = append(s.TargetRefs, s.TargetRefs[0]) },
	} {
		t.Run(says, func(t *testing.T) {
			p := routingPolicy()
			change(&p.Spec)
			refused(t, p, says)
		})
	}
}

func rollout() *api.Rollout {
	return &api.Rollout{Waves: []api.RolloutWave{{Clusters: []api.ClusterName{"us-east"}}, {Regions: []api.RegionName{"eu-west"}}}}
}

func TestRolloutsAreTakenWithTheirDefaults(t *testing.T) {
	for _, rate := range []string{"", "0%", "0.5%", "1%", "10.0%", "100%"} {
		p := routingPolicy()
		p.Spec.Rollout = rollout()
		p.Spec.Rollout.MaxErrorRate = rate
		if err := kube.Create(t.Context(), p); err != nil {
			t.Errorf("%q: %v", rate, err)
		} else if b := p.Spec.Rollout.Bake; b == nil || b.Duration != time.Minute {
			t.Errorf("bake is %v by default", b)
		}
	}
	for _, rate := range []string{"101%", "1.25%", "00%", "-1%", "100.5%"} {
		p := routingPolicy()
		p.Spec.Rollout = rollout()
		p.Spec.Rollout.MaxErrorRate = rate
		refused(t, p, "maxErrorRate must be written in percent")
	}
}

func TestPartitionPoliciesAreTaken(t *testing.T) {
	for _, on := range []api.PartitionPolicy{api.PartitionKeep, api.PartitionDemote, api.PartitionWithdraw, api.PartitionWithdrawWithQuorum} {
		for _, age := range []time.Duration{10 * time.Second, 90 * time.Minute, 168 * time.Hour} {
			p := routingPolicy()
			p.Spec.OnPartition, p.Spec.MaxRecordAge = on, &metav1.Duration{Duration: age}
			if err := kube.Create(t.Context(), p); err != nil {
				t.Errorf("%s, %s: %v", on, age, err)
			}
		}
	}
	p := routingPolicy()
	p.Spec.MaxRecordAge = &metav1.Duration{Duration: 169 * time.Hour}
	refused(t, p, "maxRecordAge must lie between 10s and 168h")
}

// One that came back to where it began would never end.
func TestCyclicFailoverIsRefused(t *testing.T) {
	p := routingPolicy()
	p.Spec.Regions = []api.RegionName{"us-east", "eu-west", "us-east"}
	refused(t, p, "each region may stand only once in regions")
}

func TestPolicyOfTenThousandRulesIsRefused(t *testing.T) {
	p := routingPolicy()
	p.Spec.Regions = nil
	for i := range 10000 {
		p.Spec.Regions = append(p.Spec.Regions, api.RegionName(fmt.Sprint("r", i)))
	}
	refused(t, p, "must have at most 16 items")
}

func TestPolicyThatIsTooLargeIsRefused(t *testing.T) {
	p := routingPolicy()
	p.Spec.Regions = []api.RegionName{api.RegionName(strings.Repeat("r", 14<<17))} // 1.75 MiB
	refused(t, p, "")
}

func TestRoutingRulesThatCannotBeMeantAreRefused(t *testing.T) {
	after := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	for says, change := range map[string]func(*api.RoutingRules){
		"either regions, an order, or regionWeights": func(r *api.RoutingRules) { r.RegionWeights = []api.RegionWeight{{Region: "a", Weight: 1}} },
		"regionWeights[0].weight": func(r *api.RoutingRules) {
			r.Regions, r.RegionWeights = nil, []api.RegionWeight{{Region: "a", Weight: 1001}}
		},
		"beyondLatency needs maxAddedLatency":     func(r *api.RoutingRules) { r.BeyondLatency = "Serve" },
		"maxAddedLatency must lie between":        func(r *api.RoutingRules) { r.MaxAddedLatency = after(11 * time.Second) },
		"a part must be written in percent":       func(r *api.RoutingRules) { r.Spill = &api.Spill{Threshold: "0.7"} },
		"floor must not lie above threshold":      func(r *api.RoutingRules) { r.Spill = &api.Spill{Floor: "51%"} },
		"ramp must lie between 1s and 1h":         func(r *api.RoutingRules) { r.Spill = &api.Spill{Ramp: after(2 * time.Hour)} },
		"spec.mode":                               func(r *api.RoutingRules) { r.Mode = "Maybe" },
		"spec.priority":                           func(r *api.RoutingRules) { r.Priority = "First" },
		"a residency must allow or deny":          func(r *api.RoutingRules) { r.Residency = &api.Residency{} },
		"maxPolicyAge must lie between":           func(r *api.RoutingRules) { r.Residency = &api.Residency{MaxPolicyAge: after(time.Second)} },
		"availability must be written in percent": func(r *api.RoutingRules) { r.Objectives = &api.Objectives{Availability: "99,9%"} },
		"latencyP99 must lie between":             func(r *api.RoutingRules) { r.Objectives = &api.Objectives{LatencyP99: after(time.Hour)} },
	} {
		t.Run(says, func(t *testing.T) {
			p := routingPolicy()
			change(&p.Spec.RoutingRules)
			refused(t, p, says)
		})
	}
}

func everyRule() api.RoutingRules {
	after := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	return api.RoutingRules{
		RegionWeights: []api.RegionWeight{{Region: "eu-west", Weight: 3}, {Region: "us-east", Weight: 0}}, OnPartition: api.PartitionKeep,
		MaxRecordAge: after(time.Minute), MaxAddedLatency: after(80 * time.Millisecond), BeyondLatency: "Serve",
		Spill: &api.Spill{Threshold: "70%", Floor: "10.5%", Ramp: after(time.Minute), Dwell: after(time.Minute)}, Mode: "Advise", Priority: "High",
		Residency:  &api.Residency{AllowedRegions: []api.RegionName{"eu-west"}, DeniedJurisdictions: []api.JurisdictionName{"US"}, MaxPolicyAge: after(time.Hour)},
		Objectives: &api.Objectives{Availability: "99.995%", LatencyP99: after(300 * time.Millisecond)},
	}
}

func TestPoliciesForLabelsNamespacesAndTheFederationAreTaken(t *testing.T) {
	for name, selector := range map[string]*api.TargetSelector{"namespace": {}, "labels": {MatchLabels: map[string]string{"app.kubernetes.io/part-of": "shop"}}} {
		p := routingPolicy()
		p.Spec = api.RoutingPolicySpec{TargetSelector: selector, RoutingRules: everyRule()}
		if err := kube.Create(t.Context(), p); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if p.Spec.TargetSelector == nil {
			t.Errorf("%s: its selector is gone", name)
		}
	}
	f, rules := meshFederation(), everyRule()
	f.Spec.Defaults = &rules
	refused(t, f, "defaults.residency needs authority.locations")
	f.Spec.Authority = &api.Authority{Locations: []api.ClusterLocation{{Cluster: "eu-west", Region: "eu-west", Jurisdiction: "EU"}}}
	if err := kube.Create(t.Context(), f); err != nil {
		t.Error(err)
	}
	p := routingPolicy()
	p.Spec.Regions = nil // the nearest
	if err := kube.Create(t.Context(), p); err != nil {
		t.Error(err)
	}
}

func drain() *api.Drain {
	return &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: "d-"}, Spec: api.DrainSpec{Region: "us-east", By: "admin"}}
}

func TestDrainRefusals(t *testing.T) {
	for says, change := range map[string]func(*api.DrainSpec){
		"a drain needs a region or a cluster": func(s *api.DrainSpec) { s.Region = "" },
		"a region or a cluster, and not both": func(s *api.DrainSpec) { s.Cluster = "us-east-1" },
		"for must lie between 1m and 720h":    func(s *api.DrainSpec) { s.For = &metav1.Duration{Duration: time.Second} },
		"spec.by":                             func(s *api.DrainSpec) { s.By = "" },
	} {
		t.Run(says, func(t *testing.T) {
			d := drain()
			change(&d.Spec)
			refused(t, d, says)
		})
	}
	d := drain()
	if err := kube.Create(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	d.Spec.Why = "another reason"
	if err := kube.Update(t.Context(), d); err == nil || !strings.Contains(err.Error(), "a drain cannot be changed") {
		t.Errorf("what was asked for is rewritten: %v", err)
	}
}
