package export

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	fakediscovery "k8s.io/client-go/discovery/fake"
	clienttesting "k8s.io/client-go/testing"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAnExportIsSweptOnlyIfItIsKnownToHaveGone(t *testing.T) {
	for name, c := range map[string]struct {
		version       string
		exists, stays bool
	}{
		"only an older version is served": {version: "v1alpha1", stays: true},
		"the cache is behind":             {version: "v1beta1", exists: true, stays: true},
		"the object has gone":             {version: "v1beta1"},
		"the CRD has gone":                {},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			r := newRig(t, f)
			f.view.Exports[r.name] = []federation.Export{{Cluster: "us-east", Service: r.name, Order: 1}}
			r.server = &fakediscovery.FakeDiscovery{Fake: &clienttesting.Fake{Resources: []*metav1.APIResourceList{{
				GroupVersion: mcs.GroupName + "/" + c.version,
				APIResources: []metav1.APIResource{{Name: "serviceexports", Verbs: metav1.Verbs{"create"}}},
			}}}}
			if c.exists {
				r.export()
			}
			result, err := r.sweep(t.Context(), r.name)
			if err != nil || (r.published() != nil) != c.stays || (result.RequeueAfter > 0) != c.stays {
				t.Errorf("the store has %+v; result %+v, %v", r.published(), result, err)
			}
		})
	}
}
