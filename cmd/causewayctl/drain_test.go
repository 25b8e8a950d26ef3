package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// take plays the operator for the next drain: it says that it holds, or why it does not.
func (s *stage) take(reason string) {
	for s.t.Context().Err() == nil {
		for _, d := range s.drains() {
			if len(d.Status.Conditions) > 0 {
				continue
			}
			set := condition.True
			if reason != api.ReasonDraining {
				set = condition.False
			}
			set(&d.Status.Conditions, api.ConditionActive, reason, "as the operator says", d.Generation)
			if err := s.kube.Status().Update(s.t.Context(), &d); err != nil {
				s.t.Error(err)
			}
			return
		}
		time.Sleep(10 * time.Millisecond) // between two looks at a real API server
	}
}

func (s *stage) drains() []api.Drain {
	var list api.DrainList
	if err := s.kube.List(s.t.Context(), &list); err != nil && s.t.Context().Err() == nil {
		s.t.Error(err)
	}
	return list.Items
}

func TestDrainIsPreviewedAskedForInTheCallersNameAndTakenBack(t *testing.T) {
	s := newStage(t)
	s.lead()
	s.answer = explain.Plan{Changes: true, Drains: []string{"region us-east"}}
	if out, err := s.call("drain", "region", "us-east", "--preview"); exitCode(err) != 2 || !strings.Contains(out, "+ drain region us-east") ||
		!strings.Contains(out, "nothing is written") || len(s.drains()) != 0 {
		t.Errorf("preview: %v\n%s", err, out)
	}
	go s.take(api.ReasonDraining)
	out, err := s.call("drain", "region", "us-east", "--for", "2h", "--reason", "new switches")
	if err != nil || !strings.Contains(out, "is active: as the operator says") || s.asked.Drain[0].Region != "us-east" {
		t.Fatalf("%v\n%s", err, out)
	}
	if !strings.Contains(out, "Plan: ") || strings.Contains(out, "nothing is written") {
		t.Errorf("want the plan, without the claim that nothing is written:\n%s", out)
	}
	d := s.drains()[0]
	if d.Spec.By == "" || d.Spec.Why != "new switches" || d.Spec.For.Duration != 2*time.Hour || !strings.HasPrefix(d.Name, "us-east-") {
		t.Errorf("%+v", d.Spec)
	}
	if _, err := s.call("undrain", "region", "us-west"); err == nil {
		t.Error("another region's drain was taken back")
	}
	if out, err := s.call("undrain", "region", "us-east"); err != nil || len(s.drains()) != 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestUndrainPromisesTrafficOnlyOnceTheDrainIsTakenBack(t *testing.T) {
	s := newStage(t)
	ask := func(region, reason string, finalizers ...string) {
		d := &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: "d-", Finalizers: finalizers}, Spec: api.DrainSpec{Region: api.RegionName(region), By: "admin"}}
		controllertest.Create(t, s.kube, d)
		set := condition.False
		if reason == api.ReasonNotWithdrawn {
			set = condition.True
		}
		set(&d.Status.Conditions, api.ConditionActive, reason, "as the operator says", d.Generation)
		if err := s.kube.Status().Update(t.Context(), d); err != nil {
			t.Fatal(err)
		}
	}
	ask("us-east", api.ReasonNotWithdrawn, api.Finalizer)
	if out, err := s.call("undrain", "region", "us-east"); exitCode(err) != 1 || !strings.Contains(err.Error(), "as the operator says") || strings.Contains(out, "returns") {
		t.Errorf("it holds on in every member: %v\n%s", err, out)
	}
	ask("us-west", api.ReasonForbidden)
	out, err := s.call("undrain", "region", "us-west")
	if exitCode(err) != 1 || !strings.Contains(err.Error(), "--context") || !strings.Contains(out, "was not active (Forbidden)") || strings.Contains(out, "returns") {
		t.Errorf("it never held: %v\n%s", err, out)
	}
	if left := s.drains(); len(left) != 1 {
		t.Errorf("left: %v", left)
	}

	ask("eu-west", api.ReasonStoreUnreachable, api.Finalizer)
	soon, cancel := context.WithTimeout(t.Context(), 4*time.Second) // outlasts the burst of client-go's default rate limit
	defer cancel()
	undrain := command(io.Discard)
	undrain.SetArgs([]string{"undrain", "region", "eu-west", "--kubeconfig", s.kubeconfig})
	if err := undrain.ExecuteContext(soon); err == nil || !strings.Contains(err.Error(), "stays active until an operator withdraws it") {
		t.Errorf("no operator answers: %v", err)
	}
}

func TestDrainThatLeavesNoHomeIsRefusedUnlessForced(t *testing.T) {
	s := newStage(t)
	s.lead()
	s.answer = explain.Plan{Changes: true, Homeless: []string{"shop/checkout"}}
	if _, err := s.call("drain", "cluster", "us-east"); exitCode(err) != 1 || !strings.Contains(err.Error(), "shop/checkout without eligible endpoints") || len(s.drains()) != 0 {
		t.Errorf("%v, %v", err, s.drains())
	}
	const cause = "us-east does not reach us-west"
	s.answer = explain.Plan{Changes: true, Homeless: []string{"shop/checkout"}, CutOffHomes: cause}
	if _, err := s.call("drain", "cluster", "us-east"); exitCode(err) != 1 || !strings.Contains(err.Error(), cause) || len(s.drains()) != 0 {
		t.Errorf("the dead link is not named: %v, %v", err, s.drains())
	}
	go s.take(api.ReasonForbidden)
	if _, err := s.call("drain", "service", "shop/checkout", "--cluster", "us-east", "--force"); exitCode(err) != 1 || !strings.Contains(err.Error(), "Forbidden") {
		t.Errorf("the operator's refusal is not told: %v", err)
	}
	if d := s.drains()[0]; !d.Spec.Force || *d.Spec.Service != (api.DrainedService{Namespace: "shop", Name: "checkout"}) {
		t.Errorf("%+v", d.Spec)
	}
}

func TestForcedDrainGoesOnWithoutAPreview(t *testing.T) {
	s := newStage(t)
	s.lead()
	s.code, s.answer = http.StatusTooManyRequests, "another plan is being made"
	if _, err := s.call("drain", "region", "us-east"); exitCode(err) != 1 || len(s.drains()) != 0 {
		t.Errorf("drained blindly and unforced: %v", err)
	}
	go s.take(api.ReasonDraining)
	if _, err := s.call("drain", "region", "us-east", "--force"); err != nil || len(s.drains()) != 1 {
		t.Errorf("%v, %v", err, s.drains())
	}
}

func TestDrainOfNoPlaceSaysWhatIsWanted(t *testing.T) {
	for says, args := range map[string][]string{
		"want region, cluster, zone or":  {"node", "a"},
		"needs exactly one of":           {"service", "shop/checkout"},
		"apply only to a service":        {"region", "a", "--cluster", "b"},
		"want namespace/name":            {"service", "shop/", "--region", "a"},
		"want 1s to 1h":                  {"region", "a", "--ramp", "2h"},
		"leave out --wait":               {"zone", "a", "--wait"},
		"only to a region or a cluster":  {"zone", "a", "--except", "shop/db"},
		"--for -2h0m0s: want 1m to 720h": {"region", "a", "--for=-2h"},
		"--for 2s: want 1m to 720h":      {"region", "a", "--for", "2s"},
	} {
		cmd := command(&strings.Builder{})
		cmd.SetArgs(append([]string{"drain"}, args...))
		if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: want %q, got %v", args, says, err)
		}
	}
}
