package drillclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// aDrill is a drill whose last run has passed.
func aDrill() *api.FailoverDrill {
	return &api.FailoverDrill{Status: api.FailoverDrillStatus{Run: "abc-1", Phase: "Passed", Reason: "ObjectivesMet"}}
}

// A drill that is applied first and asked for after it would run twice.
func TestDrillOfAFileIsAppliedWithTheRunThatIsAskedFor(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := api.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	var seen []string
	a := Client{kube: interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).Build(), interceptor.Funcs{
		Apply: func(ctx context.Context, c client.WithWatch, o runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
			text, err := json.Marshal(o)
			seen = append(seen, string(text))
			return errors.Join(err, c.Apply(ctx, o, opts...))
		},
	})}
	manifest := "apiVersion: federation.causeway.dev/v1alpha1\nkind: FailoverDrill\nmetadata: {name: d}\nspec: {target: {region: us-east}}\n"
	var tokens []string
	for range 2 { // creates, then updates
		r, err := a.Apply(t.Context(), []byte(manifest))
		if err != nil || r.Drill != "d" {
			t.Fatalf("%+v, %v", r, err)
		}
		d, err := a.Get(t.Context(), r.Drill)
		if err != nil || d.Annotations[api.AnnotationDrillRun] != r.token {
			t.Fatalf("%+v, %v", d, err)
		}
		tokens = append(tokens, r.token)
	}
	if len(seen) != 2 || !strings.Contains(seen[0], strconv.Quote(tokens[0])) {
		t.Errorf("applied: %v", seen)
	}
}

func TestWatchingADrillThatDoesNotBeginSaysWhatItWaitsFor(t *testing.T) {
	for cause, want := range map[error]string{context.DeadlineExceeded: "timeout", context.Canceled: "continues"} {
		var out bytes.Buffer
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		_, err := follow(ctx, func(context.Context) (*api.FailoverDrill, error) {
			d := aDrill() // an earlier run has passed
			d.Status.Conditions = []metav1.Condition{{Type: api.ConditionPublished, Status: "False", Reason: "StoreUnreachable", Message: "the store is away"}}
			return d, nil
		}, "token", func(line string) { out.WriteString(line) })
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "the store is away") || strings.Contains(err.Error(), "Passed") {
			t.Errorf("%v: %v", cause, err)
		}
		if !strings.Contains(out.String(), "the store is away") {
			t.Errorf("silent: %q", out.String())
		}
	}
}

func TestDrillIsFollowedToTheEndOfItsOwnRun(t *testing.T) {
	var out bytes.Buffer
	asked := 0
	get := func(context.Context) (*api.FailoverDrill, error) {
		d := aDrill()
		if asked++; asked > 1 {
			d.Status.Run, d.Status.Phase, d.Status.Reason, d.Status.Message = "abc-token", "Refused", "Overlaps", "another is under way"
		}
		return d, nil
	}
	d, err := follow(context.Background(), get, "token", func(line string) { out.WriteString(line) })
	if err != nil || asked != 2 || !strings.Contains(out.String(), "Refused    another is under way") {
		t.Fatalf("%v after %d looks\n%s", err, asked, out.String())
	}
	if err := outcome(d); err == nil || !strings.Contains(err.Error(), "Overlaps") {
		t.Errorf("it ends with %v", err)
	}
}
