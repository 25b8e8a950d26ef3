package servicebind_test

import (
	"maps"
	"testing"

	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
)

func TestANewServiceGetsTheClustersLabelsButNotTheExporters(t *testing.T) {
	r := newRig(t)
	r.patch(&mcs.ServiceImport{ObjectMeta: r.meta("db")},
		`{"metadata": {"labels": {"team": "shop", "exported": "true"}, "annotations": {"federation.causeway.dev/tenant-labels": "team"}}}`)
	r.bind(servicebind.Options{})
	if got := r.service().Labels; !maps.Equal(got, map[string]string{"team": "shop"}) {
		t.Errorf("the Service has the labels %v", got)
	}
}
