package memory

import (
	"bytes"
	"context"
	"errors"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

func newMemory(t *testing.T) *Memory {
	t.Helper()
	return New(kube, controllertest.Namespace(t, kube, "memory"))
}

func wantKept(t *testing.T, m *Memory, data []byte, proven time.Time) {
	t.Helper()
	got, at, err := m.Recall(t.Context())
	if err != nil || !bytes.Equal(got, data) || !at.Equal(proven) {
		t.Errorf("%d bytes of %s, %v; want %d of %s", len(got), at, err, len(data), proven)
	}
}

func TestWhatWasKeptLastIsRecalled(t *testing.T) {
	m := newMemory(t)
	if data, _, err := m.Recall(t.Context()); data != nil || err != nil {
		t.Fatalf("before anything was kept: %d bytes, %v", len(data), err)
	}
	at := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	large := bytes.Repeat([]byte("0123456789abcdef"), (2*pieceBytes+100)/16)
	for i, data := range [][]byte{[]byte("one"), large, []byte("two"), {}} {
		at = at.Add(time.Minute)
		if err := m.Keep(t.Context(), data, at); err != nil {
			t.Fatalf("%d: %v", i, err)
		}
		if len(data) > 0 {
			wantKept(t, m, data, at)
		}
	}
	if err := m.Keep(t.Context(), []byte("three"), at); err != nil {
		t.Fatal(err)
	}
	if err := m.Keep(t.Context(), nil, at.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	wantKept(t, m, []byte("three"), at.Add(time.Hour))
}

// A leader that dies between its pieces and its head, as well as somebody's edit.
func TestPiecesThatDoNotFitAreNotRead(t *testing.T) {
	m := newMemory(t)
	at := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	if err := m.Keep(t.Context(), []byte("whole"), at); err != nil {
		t.Fatal(err)
	}
	if _, err := m.pieces(t.Context(), "b", 2, []byte("the next, whose head is never written")); err != nil {
		t.Fatal(err)
	}
	wantKept(t, m, []byte("whole"), at)
	if err := m.put(t.Context(), pieceName(name, "a", 0), func(c *corev1.ConfigMap) error {
		c.BinaryData = map[string][]byte{keyData: []byte("edited")}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if data, _, err := m.Recall(t.Context()); !errors.Is(err, policystore.ErrMemoryBroken) {
		t.Errorf("an edited piece: %q, %v", data, err)
	}
}

// An old leader that was paused wakes in the middle of its writing, after a new one has kept
// what it knows.
func TestOfTwoLeadersThatKeepAtOnceTheLastToBeginWins(t *testing.T) {
	m := newMemory(t)
	at := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	if err := m.Keep(t.Context(), []byte("before"), at); err != nil {
		t.Fatal(err)
	}
	old := &paused{Client: m.client.(client.Client)}
	old.then = func() {
		if err := m.Keep(t.Context(), []byte("the new leader's"), at.Add(time.Minute)); err != nil {
			t.Error(err)
		}
	}
	if err := New(old, m.namespace).Keep(t.Context(), []byte("the old leader's"), at.Add(time.Hour)); err == nil {
		t.Error("the old leader was not told")
	}
	wantKept(t, m, []byte("the new leader's"), at.Add(time.Minute))
}

// It was cut off from the store and from the API server, and has not noticed yet that it leads no more.
func TestAnOldLeaderThatComesBackDoesNotReplaceWhatWasProvenSince(t *testing.T) {
	m := newMemory(t)
	now := time.Now().Truncate(time.Second)
	if err := m.Keep(t.Context(), []byte("the new leader's"), now.Add(-time.Minute)); err != nil {
		t.Fatal(err)
	}
	if err := m.Keep(t.Context(), []byte("the old leader's"), now.Add(-2*time.Minute)); !errors.Is(err, errOvertaken) {
		t.Errorf("the old leader is told %v", err)
	}
	wantKept(t, m, []byte("the new leader's"), now.Add(-time.Minute))
	if err := m.Keep(t.Context(), nil, now.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := m.Keep(t.Context(), []byte("the next one's"), now); err != nil {
		t.Errorf("after a leader whose clock was wrong: %v", err)
	}
}

// paused is a client that lets something else happen before it writes its first piece.
type paused struct {
	client.Client
	then func()
}

func (p *paused) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if then := p.then; then != nil && key.Name != name {
		p.then = nil
		then()
	}
	return p.Client.Get(ctx, key, o, opts...)
}

func TestAProofFailsAfterAPartWasDeleted(t *testing.T) {
	for _, part := range []string{name, pieceName(name, "a", 0)} {
		m, now := newMemory(t), time.Now().Truncate(time.Second)
		if err := m.Keep(t.Context(), []byte("state"), now); err != nil {
			t.Fatal(err)
		}
		_, _ = m.drop(t.Context(), part)
		if err := m.Keep(t.Context(), nil, now); !errors.Is(err, policystore.ErrMemoryBroken) {
			t.Errorf("without %s: %v", part, err)
		}
		if err := m.Keep(t.Context(), []byte("state"), now); err != nil {
			t.Fatal(err)
		}
		wantKept(t, m, []byte("state"), now)
	}
}
