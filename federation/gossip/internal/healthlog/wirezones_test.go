package healthlog

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestACheckResultTravelsAsOneMoreZone(t *testing.T) {
	batch := func(h federation.Health) Batch {
		return Batch{Version: federation.Version{Epoch: 1, Sequence: 1}, Items: []Item{{Port: wirePort, Health: h}}}
	}
	for _, c := range []struct {
		zones, kept int
		failing     uint16
	}{{0, 0, 0}, {2, 2, 670}, {federation.MaxZones, federation.MaxZones - 1, 1000}} {
		h := federation.Health{Ready: 2, Total: 3, Failing: federation.Measure{Known: true, PerMille: c.failing}}
		for i := range c.zones {
			h.Zones = append(h.Zones, federation.ZoneCount{Zone: federation.Zone(fmt.Sprintf("zone-%02d", i)), Total: 1})
		}
		released := federation.Health{Ready: 2, Total: 3}
		released.Zones = append(slices.Clone(h.Zones[:c.kept]), federation.ZoneCount{Zone: "health-check/passing", Ready: 1000 - uint32(c.failing), Total: 1000})
		ours := batch(normalize(h))
		if !bytes.Equal(ours.Encode(), batch(released).Encode()) {
			t.Errorf("%+v: the payload is not one that a release could have written", c)
		}
		read, err := DecodeBatch(ours.Encode(), 1)
		if d := cmp.Diff(ours.Items, slices.Collect(read.all())); err != nil || d != "" {
			t.Errorf("%+v: %v\n%s", c, err, d)
		}
	}
}

func TestAnEndpointSliceCannotPassItsZoneOffAsACheckResult(t *testing.T) {
	if h := normalize(federation.Health{Total: 1000, Zones: []federation.ZoneCount{{Zone: checkZone, Total: 1000}}}); h.Zones != nil {
		t.Errorf("the zones are %+v", h.Zones)
	}
}
