package pace_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
)

func TestAChangeThatClosesACopyIsUrgent(t *testing.T) {
	stateless := &federation.Export{Properties: &federation.ServiceProperties{Storage: federation.StorageNone}}
	for _, is := range []federation.ServiceProperties{{Storage: federation.StorageClaims}, {Storage: federation.StorageNone, Standby: true}} {
		closing := &federation.Export{Properties: &is}
		if !pace.UrgentExport(stateless, closing, nil) || pace.UrgentExport(closing, stateless, nil) {
			t.Errorf("%+v: want it urgent, and the way back paced", is)
		}
	}
}
