package routing_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Another cluster that flaps earns a longer dwell time, and moves connections of its own.
func TestADrainTakesOneRampWhileAnotherClusterFlaps(t *testing.T) {
	f := spilling(nil)
	third := f.in.Exports[checkout][0]
	third.Cluster, third.Order = "eu-west", 9
	f.in.Exports[checkout] = append(f.in.Exports[checkout], third)
	f.ready("eu-west", 10, 10)
	f.until(time.Minute)
	f.want(t, "before the drain", 1000, 0)

	f.in.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "eu-west", Name: "maintenance"}, Cluster: "us-east"}}
	for range 3 {
		f.until(2 * time.Second)
		f.ready("us-west", 0, 10)
		f.until(time.Second)
		f.ready("us-west", 10, 10)
	}
	f.until(time.Second)
	if left := f.shares()["us-east"]; left > 0 {
		t.Errorf("after a ramp of 10 s the drained cluster still has %d thousandths", left)
	}
}

func TestASecondDrainDoesNotProlongTheFirst(t *testing.T) {
	f := spilling(nil)
	third := f.in.Exports[checkout][0]
	third.Cluster, third.Order = "eu-west", 9
	f.in.Exports[checkout] = append(f.in.Exports[checkout], third)
	f.ready("eu-west", 10, 10)
	f.until(time.Minute)
	f.want(t, "before the drains", 1000, 0)

	first := federation.Drain{ID: federation.PolicyID{Origin: "eu-west", Name: "first"}, Cluster: "us-east"}
	f.in.Drains = []federation.Drain{first}
	f.until(4 * time.Second)
	if f.shares()["us-west"] == 0 {
		t.Fatalf("the first drain has moved nothing to us-west: %v", f.shares())
	}
	f.in.Drains = []federation.Drain{first, {ID: federation.PolicyID{Origin: "eu-west", Name: "second"}, Cluster: "us-west"}}
	f.until(6 * time.Second)
	if left := f.shares()["us-east"]; left > 0 {
		t.Errorf("10 s after its drain, us-east still has %d thousandths", left)
	}
	f.until(4 * time.Second)
	if left := f.shares()["us-west"]; left > 0 {
		t.Errorf("10 s after its drain, us-west still has %d thousandths", left)
	}
}
