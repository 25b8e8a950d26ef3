package main

import (
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAZoneIsDrainedUnlessItIsTheLast(t *testing.T) {
	s := newStage(t)
	s.lead()
	last := explain.PlanZone{Cluster: "us-east", Zone: "A_1", Gateways: []string{"gw-0"}, Pods: 3, Obstacle: "A_1 is the last zone with gateways of cluster us-east"}
	s.answer = explain.Plan{Changes: true, Drains: []string{"zone A_1"}, Zones: []explain.PlanZone{last}}
	out, err := s.call("drain", "zone", "A_1", "--cluster", "us-east")
	if err == nil || !strings.Contains(err.Error(), last.Obstacle) || !strings.Contains(out, "gateways gw-0; ready pods of exports: 3") || len(s.drains()) != 0 {
		t.Fatalf("the last zone: %v\n%s", err, out)
	}
	if _, err := s.call("drain", "zone", "A_1", "--region", "us-east"); err == nil || !strings.Contains(err.Error(), "give --cluster") {
		t.Errorf("a zone of a region: %v", err)
	}

	go s.take(api.ReasonDraining)
	if out, err := s.call("drain", "zone", "A_1", "--cluster", "us-east", "--force"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// spec.cluster would stand for the whole cluster.
	if spec := s.drains()[0].Spec; spec.Cluster != "" || *spec.Zone != (api.DrainedZone{Name: "A_1", Cluster: "us-east"}) {
		t.Errorf("%+v", spec)
	}
	if _, err := s.call("undrain", "cluster", "us-east"); err == nil {
		t.Error("the zone's drain was taken back as the cluster's")
	}
	if out, err := s.call("undrain", "zone", "A_1", "--cluster", "us-east"); err != nil || len(s.drains()) != 0 {
		t.Errorf("%v\n%s", err, out)
	}
}
