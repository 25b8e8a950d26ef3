package release

import (
	"testing"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	helm "helm.sh/helm/v4/pkg/release/v1"
)

func TestPinnedValuesOutlastTheDefaultsOfTheirChart(t *testing.T) {
	defaults, set := Values{}, Values{}
	defaults.Set("image.repository", "causeway")
	defaults.Set("issuerRef.kind", "ClusterIssuer")
	set.Set("issuerRef.name", "ca")
	revision := &helm.Release{Info: &helm.Info{}, Chart: &chart.Chart{Metadata: &chart.Metadata{}, Values: defaults}, Config: set}
	after, err := newRelease(revision, revision).Pinned().WithDefaults()
	if err != nil || after.Text("image.repository") != "causeway" || after.Text("issuerRef.kind") != "ClusterIssuer" {
		t.Errorf("got image %v and issuerRef %v, %v", after["image"], after["issuerRef"], err)
	}
}
