package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/gossip"
)

// A home that is lost tells no load; what it bore has to find room elsewhere all the same.
func TestWhatAPortBoreIsRememberedWhileNothingIsReady(t *testing.T) {
	var b healthCache
	say := func(h federation.Health, now time.Duration) {
		record := federation.HeldRecord{HealthRecord: h.Record("us-west", port, federation.Version{})}
		b.update(map[federation.ClusterName]gossip.News{"us-west": {Records: map[federation.ServicePort]federation.HeldRecord{port: record}}},
			"us-east", map[federation.ServicePort]federation.Health{port: h}, nil, now)
	}
	for i, step := range []struct {
		health federation.Health
		want   uint32
	}{
		{federation.Health{Ready: 10, Total: 10, Capacity: 10, Load: federation.Measure{Known: true, PerMille: 800}}, 0},
		{federation.Health{Total: 10}, 8},
		{federation.Health{Total: 9}, 8},
		{federation.Health{Ready: 1, Total: 9, Capacity: 1}, 0},
	} {
		say(step.health, time.Duration(i)*time.Second)
		for _, c := range []federation.ClusterName{"us-east", "us-west"} {
			if got := b.records[c][port].Bore; got != step.want {
				t.Errorf("step %d: %s bore %d, want %d", i, c, got, step.want)
			}
		}
	}
}

// Who cannot read the policy store goes on having the export, and nothing but its withdrawal says
// that it has ended. Owners forget those after ten minutes.
func TestAWithdrawalIsKeptForAsLongAsTheExportIs(t *testing.T) {
	type records = map[federation.ServicePort]federation.HeldRecord
	exports := stored().Exports
	record := func(withdrawn bool) records {
		return records{port: {HealthRecord: federation.HealthRecord{Cluster: "us-west", Port: port, Ready: 1, Total: 1, Withdrawn: withdrawn}}}
	}
	for name, forgotten := range map[string]gossip.News{
		"by a change":       {Gone: []federation.ServicePort{port}},
		"by a new snapshot": {All: true, Records: records{}},
	} {
		var b healthCache
		turn := func(n gossip.News) routing.News {
			return b.update(map[federation.ClusterName]gossip.News{"us-west": n}, "us-east", nil, exports, 0)
		}
		turn(gossip.News{All: true, Records: record(true)})
		for range 2 {
			turn(forgotten)
			if r, held := b.records["us-west"][port]; !held || !r.Withdrawn {
				t.Fatalf("%s: %+v, %t", name, r, held)
			}
		}
		turn(gossip.News{Records: record(false)})
		if r := b.records["us-west"][port]; r.Withdrawn {
			t.Errorf("%s: exported again, and still withdrawn", name)
		}
		turn(forgotten)
		if _, held := b.records["us-west"][port]; held {
			t.Errorf("%s: what was not withdrawn is kept", name)
		}
		turn(gossip.News{Records: record(true)})
		turn(forgotten)
		exports = nil // the store is back
		if news := turn(gossip.News{}); len(b.records["us-west"]) > 0 || len(b.ended) > 0 || len(news.Ports) != 1 {
			t.Errorf("%s: the export has gone, and %+v is kept; news of %v", name, b.records["us-west"], news.Ports)
		}
		exports = stored().Exports
	}
}
