package rule_test

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
)

func TestSpecIsTheInverseOfOf(t *testing.T) {
	var full api.RoutingRules
	err := yaml.UnmarshalStrict([]byte(`
regions: [a, b]
regionWeights: [{region: a, weight: 9}]
clusters: [a1, a2]
clusterWeights: [{cluster: a1, weight: 95}]
unlisted: Never
callers: [{from: {regions: [a], clusters: [b1]}, regions: [b], regionWeights: [{region: a, weight: 1}], clusters: [a1], clusterWeights: [{cluster: a1, weight: 2}], unlisted: Last}]
silenceTimeout: 3s
connectionDrain: Never
onPartition: Withdraw
maxRecordAge: 1h
maxAddedLatency: 80ms
beyondLatency: Shed
spill: {threshold: 70.5%, floor: 10%, ramp: 2s, dwell: 3s}
mode: Advise
degraded: Report
failureCodes: [429]
residency: {allowedRegions: [a], deniedRegions: [c], allowedJurisdictions: [EU], deniedJurisdictions: [US], maxPolicyAge: 2h}
objectives: {availability: 99.95%, latencyP99: 300ms}
priority: High
http: {timeout: 5s, perTryTimeout: 1s, retries: {attempts: 0, codes: [], backoff: 10ms}}
`), &full)
	if err != nil {
		t.Fatal(err)
	}
	for field, value := range reflect.ValueOf(full).Fields() {
		if value.IsZero() {
			t.Errorf("the sample lacks %s, which an adopted policy might lose", field.Name)
		}
	}
	for _, spec := range []api.RoutingRules{full, {OnPartition: "Keep"}} {
		rules, err := rule.Of(spec)
		if diff := cmp.Diff(spec, rule.Spec(rules)); err != nil || diff != "" {
			t.Errorf("%v\n%s", err, diff)
		}
	}
}
