package leadership

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestOnlyTheHolderRaisesTheEpochAndAboveAllItHasSeen(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start(controllertest.Causeway)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	client, err := kubernetes.NewForConfig(server.Config)
	if err != nil {
		t.Fatal(err)
	}
	leases := client.CoordinationV1().Leases("default")
	self, other := "op-1", "op-2"
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: LeaseName, Annotations: map[string]string{epochAnnotation: "3"}}, Spec: coordinationv1.LeaseSpec{HolderIdentity: &self}}
	if _, err = leases.Create(t.Context(), lease, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	cfg := timing
	cfg.Namespace = "default"
	e := New(cfg, &replica{}, slog.New(slog.DiscardHandler))
	term := e.newTerm(client.CoordinationV1())
	renew := func(from *coordinationv1.Lease, above uint64) (uint64, error) {
		term.raiseAbove(above)
		if _, err := term.Update(t.Context(), from, metav1.UpdateOptions{}); err != nil || len(term.written) == 0 {
			return 0, err
		}
		return <-term.written, nil
	}
	current := func() *coordinationv1.Lease {
		lease, err := leases.Get(t.Context(), LeaseName, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return lease
	}
	if got, err := renew(current(), 0); got != 0 || err != nil || epochOf(current()) != 3 {
		t.Fatalf("the acquisition itself has raised the epoch: %d, %v", got, err)
	}
	for _, step := range []struct{ told, above, want uint64 }{
		{0, 0, 4},   // a new leader
		{4, 9, 10},  // superseded by 9
		{10, 7, 11}, // by an epoch that the Lease has passed since
	} {
		got, err := renew(current(), step.above)
		if err != nil || got != step.want {
			t.Fatalf("above %d: %d, %v, want %d", step.above, got, err, step.want)
		}
		if e.isForeign(got, step.told) { // the engine has not done a round since
			t.Errorf("the epoch %d that we have raised is taken for another's", got)
		}
		if !e.isForeign(got+1, step.told) || !e.isForeign(got+1, got) {
			t.Errorf("an epoch above %d is taken for ours", got)
		}
	}
	for _, above := range []uint64{federation.MaxEpoch, math.MaxUint64} { // 0 would be "does not lead"
		if got, err := renew(current(), above); !errors.Is(err, errEpochsExhausted) {
			t.Errorf("above %d: %d, %v, want an error", above, got, err)
		}
	}
	// The write is done and its answer is lost.
	term.LeaseInterface = lostResponse{leases}
	if _, err := renew(current(), 0); err == nil {
		t.Fatal("the answer came")
	}
	term.LeaseInterface = leases
	if got, err := renew(current(), 0); err != nil || got != 13 {
		t.Errorf("above our own epoch 12, whose answer was lost: %d, %v", got, err)
	}
	// Whoever was frozen between winning the Lease and raising the epoch has lost it.
	ours, theirs := current(), current()
	theirs.Spec.HolderIdentity = &other
	if _, err := leases.Update(t.Context(), theirs, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := renew(ours, 0); !apierrors.IsConflict(err) {
		t.Errorf("another replica holds the Lease, and the epoch was raised: %v", err)
	}
	if !e.isForeign(14, 13) {
		t.Error("after a raise that failed its epoch is taken for ours")
	}
	if got := epochOf(current()); got != 13 {
		t.Errorf("the Lease shows %d, want 13", got)
	}
}

// lostResponse is an API server that is lost after it has written.
type lostResponse struct{ coordination.LeaseInterface }

func (m lostResponse) Update(ctx context.Context, lease *coordinationv1.Lease, opts metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	_, err := m.LeaseInterface.Update(ctx, lease, opts)
	return nil, errors.Join(err, errors.New("connection reset by peer"))
}

func TestEpochIsReadFromTheLease(t *testing.T) {
	for text, want := range map[string]uint64{"7": 7, "": 0, "x": 0, "-1": 0} {
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{epochAnnotation: text}}}
		if got := epochOf(lease); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

func TestLeaderIsReadFromTheLease(t *testing.T) {
	holder, released := newHolder("op-1"), ""
	for identity, want := range map[*string]string{&holder: "op-1", &released: "", nil: ""} {
		if got := Leader(&coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{HolderIdentity: identity}}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
