package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

// `cluster locate` and `store grow` change the charter, and Helm then applies the founder's first values again.
func TestOldValuesUndoNoChangeOfTheCharterUnlessTheyOverrideIt(t *testing.T) {
	first, moved := federation.Location{Region: "london", Jurisdiction: "EU"}, federation.Location{Region: "london", Jurisdiction: "UK"}
	charter := federation.Charter{Sequence: 2, Authors: []federation.ClusterName{"a", "b", "c"}}
	place(&charter, federation.Incarnation{Cluster: "a"}, moved)
	for name, c := range map[string]struct {
		initial Initial
		want    federation.Location
	}{
		"cluster.jurisdiction": {Initial{Founder: true, Authors: true, Locations: map[federation.ClusterName]bool{"a": true}}, moved},
		"authority.locations":  {Initial{Founder: true, Authors: true}, first},
	} {
		values := &Spec{Cluster: "a", Authors: []federation.ClusterName{"a"}, Locations: map[federation.ClusterName]federation.Location{"a": first}, Initial: c.initial}
		got := values.Under(charter).With(nil)
		if got.Locations["a"] != c.want || !got.MayAuthor("c") {
			t.Errorf("%s: it is in %v, with the authors %v", name, got.Locations["a"], got.Authors)
		}
		if told := got.overridesCharter(); told != (c.want == first) {
			t.Errorf("%s: an override is reported: %t", name, told)
		}
	}
}
