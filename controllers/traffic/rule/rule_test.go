package rule_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
)

func after(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }

func TestEveryFieldIsTranslated(t *testing.T) {
	got, err := rule.Of(api.RoutingRules{
		RegionWeights: []api.RegionWeight{{Region: "eu", Weight: 3}}, OnPartition: "Keep", MaxRecordAge: after(time.Hour),
		MaxAddedLatency: after(time.Second), BeyondLatency: "Serve", Mode: "Advise", Priority: "Low",
		Spill:      &api.Spill{Threshold: "70%", Floor: "2.5%", Ramp: after(time.Minute), Dwell: after(2 * time.Minute)},
		Objectives: &api.Objectives{Availability: "99.995%", LatencyP99: after(time.Millisecond)},
		Residency: &api.Residency{
			AllowedRegions: []api.RegionName{"a"}, DeniedRegions: []api.RegionName{"b"}, AllowedJurisdictions: []api.JurisdictionName{"c"},
			DeniedJurisdictions: []api.JurisdictionName{"d"}, MaxPolicyAge: after(3 * time.Minute),
		},
	})
	want := federation.Rules{
		Weights: []federation.RegionWeight{{Region: "eu", Weight: 3}}, OnPartition: federation.PartitionKeep, MaxRecordAge: time.Hour,
		MaxAddedLatency: time.Second, BeyondLatency: federation.BeyondServe, Mode: federation.ModeAdvise, Priority: federation.PriorityLow,
		Spill:      federation.Spill{Threshold: 700, Floor: 25, Ramp: time.Minute, Dwell: 2 * time.Minute},
		Objectives: federation.Objectives{Availability: 999950, LatencyP99: time.Millisecond},
		Residency: federation.Residency{
			AllowedRegions: []federation.Region{"a"}, DeniedRegions: []federation.Region{"b"}, AllowedJurisdictions: []federation.Jurisdiction{"c"},
			DeniedJurisdictions: []federation.Jurisdiction{"d"}, MaxPolicyAge: 3 * time.Minute,
		},
	}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestWhatIsNoPartIsNamed(t *testing.T) {
	_, err := rule.Of(api.RoutingRules{Spill: &api.Spill{Threshold: "70", Floor: "NaN%"}, Objectives: &api.Objectives{Availability: "101%"}})
	for _, field := range []string{"spill.threshold", "spill.floor", "objectives.availability"} {
		if err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s is not named: %v", field, err)
		}
	}
}
