package federation_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

// Clusters begin and end exports and gain volumes, and each then decides from what is published.
func TestPropertyOneCopyOfTheDataServesAndNoStandbyOpens(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var exports []federation.Export
		copies := map[federation.ClusterName]federation.Copy{}
		decide := func(name federation.ClusterName) {
			own := copies[name]
			_, waits := federation.Standby(own, exports)
			at := slices.IndexFunc(exports, func(e federation.Export) bool { return e.Cluster == name })
			if at < 0 {
				at, exports = len(exports), append(exports, federation.Export{Cluster: name})
			} else if exports[at].IsStandby() && !waits && own.Storage == federation.StorageClaims {
				t.Fatalf("the standby in %s opens", name)
			}
			exports[at].Properties = &federation.ServiceProperties{Storage: own.Storage, Standby: waits}
		}
		servers := func() []federation.Export {
			return slices.DeleteFunc(slices.Clone(exports), func(e federation.Export) bool { return e.IsStandby() })
		}
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			name := rapid.SampledFrom([]federation.ClusterName{"a", "b", "c"}).Draw(t, "cluster")
			if rapid.IntRange(0, 4).Draw(t, "ends") == 0 {
				delete(copies, name)
				exports = slices.DeleteFunc(exports, func(e federation.Export) bool { return e.Cluster == name })
				continue
			}
			served, abandoned := len(servers()) > 0, len(servers()) == 0 && len(exports) > 0
			own := federation.Copy{Cluster: name, Storage: copies[name].Storage, Idle: rapid.Bool().Draw(t, "idle"), Vacant: rapid.Bool().Draw(t, "vacant")}
			if own.Storage != federation.StorageClaims {
				own.Storage = rapid.SampledFrom([]federation.Storage{own.Storage, federation.StorageNone, federation.StorageClaims}).Draw(t, "storage")
			}
			copies[name] = own
			decide(name)
			for _, e := range slices.Clone(exports) {
				decide(e.Cluster)
			}
			switch now := servers(); {
			case len(now) > 1 && federation.HasData(now):
				t.Fatalf("%d copies serve", len(now))
			case served && len(now) == 0:
				t.Fatal("the last copy has closed")
			case abandoned && len(now) > 0:
				t.Fatalf("%s serves in the place of an export that has ended", now[0].Cluster)
			}
		}
	})
}
