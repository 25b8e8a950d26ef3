package downstream

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

func TestARequestThatAFenceRefusesIsToldSo(t *testing.T) {
	for _, c := range []struct {
		active federation.ClusterName
		err    error
	}{{"", upstream.ErrEmptyRoute}, {"a", &tunnel.NackError{Reason: tunnel.Refused}}, {"a", &table.Forbidden{Rule: table.RuleLease}}} {
		if _, why := unavailable(&table.Route{Fence: table.Fence{On: true, Active: c.active}}, c.err); !strings.Contains(why, "active cluster is closed") {
			t.Errorf("%v: %s", c.err, why)
		}
	}
}
