package v1alpha1_test

import (
	"context"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func failoverDrill(edit func(*api.FailoverDrillSpec)) *api.FailoverDrill {
	region := api.RegionName("us-east")
	d := &api.FailoverDrill{ObjectMeta: metav1.ObjectMeta{GenerateName: "d-"}, Spec: api.FailoverDrillSpec{Target: api.DrillTarget{Region: &region}}}
	if edit != nil {
		edit(&d.Spec)
	}
	return d
}

func TestAShortDrillIsTakenWithDefaults(t *testing.T) {
	d := failoverDrill(nil)
	if err := kube.Create(context.Background(), d); err != nil {
		t.Fatal(err)
	}
	s := d.Spec
	if s.Fault.Type != "BlackHole" || s.Duration == nil || s.Duration.Duration != 20*time.Second || s.Objectives.MaxErrorRate != "0%" ||
		s.Guards.MaxErrorRate != "25%" || s.Guards.BlastRadius != 50 || s.Guards.MaxConcurrent != 1 {
		t.Errorf("defaults are %+v", s)
	}
}

func TestErrorAndHangAreTakenWithAndWithoutAShare(t *testing.T) {
	for _, fault := range []api.DrillFault{{Type: "Error"}, {Type: "Hang", Percent: new(int32(20))}} {
		if err := kube.Create(t.Context(), failoverDrill(func(s *api.FailoverDrillSpec) { s.Fault = fault })); err != nil {
			t.Errorf("%s: %v", fault.Type, err)
		}
	}
}

func TestDrillsThatCannotBeMeantAreRefusedInWords(t *testing.T) {
	gossip := "Gossip"
	cluster, gateway, half := api.ClusterName("us-east"), "gw-1", int32(50)
	span := func(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }
	for says, edit := range map[string]func(*api.FailoverDrillSpec){
		"target must name exactly one of region, cluster and link": func(s *api.FailoverDrillSpec) { s.Target.Cluster = &cluster },
		"target.gateway needs target.cluster":                      func(s *api.FailoverDrillSpec) { s.Target.Gateway = &gateway },
		"duration must lie between 5s and 10m":                     func(s *api.FailoverDrillSpec) { s.Duration = span(11 * time.Minute) },
		"schedule must have five fields":                           func(s *api.FailoverDrillSpec) { s.Schedule = "@every 1s" },
		"not allowed for other types":                              func(s *api.FailoverDrillSpec) { s.Fault.Percent = &half },
		"fault.delay is required for Delay":                        func(s *api.FailoverDrillSpec) { s.Fault.Type = "Delay" },
		"maxErrorRate must be written in percent":                  func(s *api.FailoverDrillSpec) { s.Guards.MaxErrorRate = "0.01" },
		"link.from and link.to must be different clusters":         func(s *api.FailoverDrillSpec) { s.Target = api.DrillTarget{Link: &api.DrillLink{From: "a", To: "a"}} },
		"target.controlPlane cannot be combined with gateway, link or service": func(s *api.FailoverDrillSpec) {
			s.Target.ControlPlane, s.Target.Service = &gossip, &api.DrillService{Namespace: "shop", Name: "cart"}
		},
		"target.controlPlane needs the fault type BlackHole or Refuse": func(s *api.FailoverDrillSpec) {
			s.Target.ControlPlane, s.Fault = &gossip, api.DrillFault{Type: "Loss", Percent: &half}
		},
		"ExpiredCertificate applies only to a whole region or cluster": func(s *api.FailoverDrillSpec) {
			s.Fault.Type, s.Target = "ExpiredCertificate", api.DrillTarget{Cluster: &cluster, Gateway: &gateway}
		},
		"should match '^([01][0-9]|2[0-3]):[0-5][0-9]$'": func(s *api.FailoverDrillSpec) {
			s.Guards.QuietHours = []api.DrillQuietHours{{From: "24:00", To: "06:00"}}
		},
		"recoveryTime must lie between 1ms and 10m": func(s *api.FailoverDrillSpec) { s.Objectives.RecoveryTime = span(20 * time.Minute) },
		"target.service cannot be combined with gateway or link": func(s *api.FailoverDrillSpec) {
			s.Target = api.DrillTarget{Cluster: &cluster, Gateway: &gateway, Service: &api.DrillService{Namespace: "shop", Name: "cart"}}
		},
	} {
		refused(t, failoverDrill(edit), says)
	}
}
