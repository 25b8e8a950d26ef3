package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/rolloutclient"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// checkout is a policy in its third version, in the first of two waves.
func checkout() *rolloutclient.Policy {
	p := &rolloutclient.Policy{}
	p.Namespace, p.Name, p.Generation = "shop", "checkout", 5
	p.Annotations = map[string]string{}
	p.Spec.Rollout = &api.Rollout{}
	p.Status.ObservedGeneration = 5
	p.Status.Rollout = &api.RolloutStatus{Phase: "Progressing", Wave: 1, Waves: 2, Updated: 1, Total: 3, Generation: 4, From: 3, Reason: "WaveReached", Message: "wave 1 of 2 has begun"}
	p.Status.History = []api.PolicyVersion{
		{Generation: 4, Regions: []string{"us", "eu"}, Targets: []string{"checkout"}},
		{Generation: 3, Regions: []string{"eu", "us"}, Targets: []string{"checkout"}},
		{Generation: 1, Regions: []string{"eu"}, Targets: []string{"checkout", "cart"}},
	}
	return p
}

func TestRolloutTables(t *testing.T) {
	p := checkout()
	wantLine(t, table(t, func(w io.Writer) { rolloutTable(w, p) }), "shop/checkout 4 3 Progressing 1/2 1/3 WaveReached wave 1 of 2 has begun")
	p.Annotations[api.AnnotationRolloutUndo] = "5/1"
	p.Status.History[1].InForce = true
	p.Status.History[2].Regions, p.Status.History[2].OnPartition, p.Status.History[2].Rules = nil, "Keep", "weights eu 3, us 1"
	lines := table(t, func(w io.Writer) { historyTable(w, p) })
	wantLine(t, lines, "4 - us,eu checkout - newest")
	wantLine(t, lines, "3 yes eu,us checkout - -")
	wantLine(t, lines, "1 - - checkout,cart onPartition: Keep; weights eu 3, us 1 undo target")
}

func TestRolloutCommandsEditAPolicyInARealAPIServer(t *testing.T) {
	s := newStage(t)
	if _, err := s.call("rollout", "undo", "checkout"); err == nil || !strings.Contains(err.Error(), "no RoutingPolicy shop/checkout: set --context") {
		t.Error(err)
	}
	p := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "checkout", Annotations: map[string]string{api.AnnotationRolloutHold: "true"}},
		Spec: api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "checkout"}}, RoutingRules: api.RoutingRules{Regions: []api.RegionName{"us-east"}}}}
	controllertest.Create(t, s.kube, p)
	for _, step := range []struct{ command, want string }{
		{"rollout resume routingpolicy/checkout", "routingpolicy/checkout resumed\n"},
		{"rollout resume checkout -o json", "{\n  \"message\": \"is not paused\",\n  \"policy\": \"shop/checkout\"\n}\n"},
		{"rollout history checkout -o json", "[]\n"},
	} {
		if out, err := s.call(strings.Fields(step.command)...); err != nil || out != step.want {
			t.Errorf("%s: %q, %v", step.command, out, err)
		}
	}
	if !controllertest.Exists(t, s.kube, p) || p.Generation != 1 {
		t.Errorf("the spec was written: %+v", p)
	}
}

func TestRolloutCommandsAreThere(t *testing.T) {
	for _, verb := range []string{"status", "history", "pause", "resume", "undo"} {
		var out bytes.Buffer
		cmd := command(&out)
		cmd.SetArgs([]string{"rollout", verb, "--help"})
		if err := cmd.Execute(); err != nil || !strings.Contains(out.String(), "causewayctl rollout "+verb+" POLICY") {
			t.Errorf("%s: %v: %s", verb, err, out.String())
		}
	}
}
