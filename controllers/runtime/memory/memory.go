// Package memory keeps what the policy store said in the cluster's own API server, so
// that an operator that starts while the store is away knows the federation.
//
// It owns the ConfigMaps "causeway-known" and "causeway-known-<slot>-<n>" in the
// operator's namespace. What is in them is federation/policystore's; its values are
// signed by their authors, so whoever can write here can at most take away or bring back.
//
// The leader's store client calls Recall once and then Keep, one call at a time.
//
// Invariants:
//  1. What was kept last stays whole until what follows is whole: pieces are written to
//     the slot that the head does not name, then the head.
//  2. Pieces that do not add up to what the head says are not read.
//  3. Of two that write at once, as an old leader and a new one may for a moment, the one
//     that began last wins: each takes a number in the head, and nobody writes over a higher.
//  4. What was proven later is not replaced by what was proven earlier: an old leader that was cut
//     off from everything comes back with an old picture.
package memory

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

const (
	// name is the head's.
	name = "causeway-known"
	// HoldsName is that of the ConfigMap with the holds of manual failback, which Forget removes too.
	HoldsName = "causeway-holds"
	// pieceBytes is what one ConfigMap holds; the API takes 1 MiB.
	pieceBytes = 700 << 10
	// maxPieces bounds a slot: some 100,000 exports.
	maxPieces = 32

	keySlot, keyPieces, keySum, keyProven, keyData = "slot", "pieces", "sha256", "proven", "data"
	// keyWriter numbers those who began to write, in the head and in each piece.
	keyWriter = "writer"
)

// errOvertaken: somebody else has begun to write since.
var errOvertaken = errors.New("another operator replica has started writing the local copy of the policy store")

// Memory is one cluster's.
type Memory struct {
	client    client.Writer
	reader    client.Reader
	namespace string
	head      string
}

// New keeps in a namespace; c must read without a cache.
func New(c client.Client, namespace string) *Memory {
	return &Memory{client: c, reader: c, namespace: namespace, head: name}
}

// Seed is a second Memory, in which a recovery leaves the values for the new store. reader must not cache.
func Seed(c client.Writer, reader client.Reader, namespace string) *Memory {
	return &Memory{client: c, reader: reader, namespace: namespace, head: "causeway-recovery-seed"}
}

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=configmaps,verbs=get;create;update;patch

// Recall is what was kept last, and when it was last proven to be current. Nil is nothing.
// policystore.ErrMemoryBroken is for pieces that do not fit.
func (m *Memory) Recall(ctx context.Context) ([]byte, time.Time, error) {
	head, err := m.get(ctx, m.head)
	if err != nil || head == nil || head.Data[keySlot] == "" { // the first to write has not ended
		return nil, time.Time{}, err
	}
	proven, err := time.Parse(time.RFC3339, head.Data[keyProven])
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("%w: ConfigMap %s: %w", policystore.ErrMemoryBroken, m.head, err)
	}
	pieces, err := strconv.Atoi(head.Data[keyPieces])
	if err != nil || pieces < 0 || pieces > maxPieces {
		return nil, time.Time{}, fmt.Errorf("%w: ConfigMap %s has the invalid piece count %q", policystore.ErrMemoryBroken, m.head, head.Data[keyPieces])
	}
	var data []byte
	for n := range pieces {
		piece, err := m.get(ctx, pieceName(m.head, head.Data[keySlot], n))
		if err != nil {
			return nil, time.Time{}, err
		}
		if piece != nil {
			data = append(data, piece.BinaryData[keyData]...)
		}
	}
	if sum(data) != head.Data[keySum] {
		return nil, time.Time{}, fmt.Errorf("%w: the checksum in ConfigMap %s does not match its %d pieces", policystore.ErrMemoryBroken, m.head, pieces)
	}
	return data, proven, nil
}

// Keep replaces what was kept; nil data is that nothing but the proof is newer.
// That fails with policystore.ErrMemoryBroken if a part of what was kept has been deleted.
func (m *Memory) Keep(ctx context.Context, data []byte, proven time.Time) error {
	at := proven.UTC().Format(time.RFC3339)
	if data == nil {
		return m.put(ctx, m.head, func(head *corev1.ConfigMap) error {
			head.Data[keyProven] = at
			return m.whole(ctx, head)
		})
	}
	var writer int
	slot := "a"
	err := m.put(ctx, m.head, func(head *corev1.ConfigMap) error {
		if outdates(head, proven) {
			return errOvertaken
		}
		writer = number(head) + 1
		head.Data[keyWriter] = strconv.Itoa(writer)
		if head.Data[keySlot] == slot {
			slot = "b"
		}
		return nil
	})
	if err != nil {
		return err
	}
	pieces, err := m.pieces(ctx, slot, writer, data)
	if err != nil {
		return err
	}
	return m.put(ctx, m.head, func(head *corev1.ConfigMap) error {
		if number(head) != writer {
			return errOvertaken
		}
		head.Data[keySlot], head.Data[keyPieces], head.Data[keySum], head.Data[keyProven] = slot, strconv.Itoa(pieces), sum(data), at
		return nil
	})
}

// whole checks that a head names pieces, and that they exist.
func (m *Memory) whole(ctx context.Context, head *corev1.ConfigMap) error {
	pieces, err := strconv.Atoi(head.Data[keyPieces])
	if err != nil {
		return fmt.Errorf("%w: ConfigMap %s names no pieces", policystore.ErrMemoryBroken, m.head)
	}
	for n := range min(pieces, maxPieces) {
		piece := &metav1.PartialObjectMetadata{APIVersion: "v1", Kind: "ConfigMap"}
		if err := m.reader.Get(ctx, client.ObjectKey{Namespace: m.namespace, Name: pieceName(m.head, head.Data[keySlot], n)}, piece); apierrors.IsNotFound(err) {
			return fmt.Errorf("%w: %w", policystore.ErrMemoryBroken, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// outdates says whether what is kept was proven after a moment. A proof from our future is a wrong
// clock's, and must not keep out all that follows.
func outdates(head *corev1.ConfigMap, proven time.Time) bool {
	kept, err := time.Parse(time.RFC3339, head.Data[keyProven])
	return err == nil && kept.After(proven) && !kept.After(time.Now())
}

func (m *Memory) pieces(ctx context.Context, slot string, writer int, data []byte) (int, error) {
	n := (len(data) + pieceBytes - 1) / pieceBytes
	if n > maxPieces {
		return 0, fmt.Errorf("%d bytes are more than %d pieces of %d hold", len(data), maxPieces, pieceBytes)
	}
	for i := range n {
		piece := data[i*pieceBytes : min(len(data), (i+1)*pieceBytes)]
		err := m.put(ctx, pieceName(m.head, slot, i), func(c *corev1.ConfigMap) error {
			if number(c) > writer {
				return errOvertaken
			}
			c.Data[keyWriter], c.BinaryData = strconv.Itoa(writer), map[string][]byte{keyData: piece}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}

// number is who wrote c, or began to; 0 is from before there were numbers.
func number(c *corev1.ConfigMap) int {
	n, _ := strconv.Atoi(c.Data[keyWriter])
	return n
}

func pieceName(head, slot string, n int) string { return fmt.Sprintf("%s-%s-%d", head, slot, n) }

func sum(data []byte) string {
	s := sha256.Sum256(data)
	return hex.EncodeToString(s[:])
}

// Forget removes all that was kept, the head first: nothing is read without it. What is not
// there is no error. It needs no right but to delete.
func (m *Memory) Forget(ctx context.Context) error {
	heads := []string{m.head}
	if m.head == name {
		heads = append(heads, HoldsName)
	}
	for _, head := range heads {
		if _, err := m.drop(ctx, head); err != nil {
			return err
		}
	}
	for _, slot := range []string{"a", "b"} {
		for n := range maxPieces { // a slot's pieces have no gaps
			if there, err := m.drop(ctx, pieceName(m.head, slot, n)); err != nil {
				return err
			} else if !there {
				break
			}
		}
	}
	return nil
}

func (m *Memory) drop(ctx context.Context, name string) (there bool, err error) {
	err = m.client.Delete(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.namespace, Name: name}})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// get returns nil if there is none.
func (m *Memory) get(ctx context.Context, name string) (*corev1.ConfigMap, error) {
	var c corev1.ConfigMap
	err := m.reader.Get(ctx, client.ObjectKey{Namespace: m.namespace, Name: name}, &c)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return &c, err
}

// put changes a ConfigMap, or makes it; it fails if somebody else does at the same time.
func (m *Memory) put(ctx context.Context, name string, fill func(*corev1.ConfigMap) error) error {
	c, err := m.get(ctx, name)
	if err != nil {
		return err
	}
	write := func() error { return m.client.Update(ctx, c) }
	if c == nil {
		c = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.namespace, Name: name, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}}}
		write = func() error { return m.client.Create(ctx, c) }
	}
	if c.Data == nil {
		c.Data = map[string]string{}
	}
	if err := fill(c); err != nil {
		return err
	}
	return write()
}
