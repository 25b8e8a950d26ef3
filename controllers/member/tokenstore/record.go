package tokenstore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// Label marks the Secrets that hold records.
	Label = "federation.causeway.dev/join-token"

	namePrefix = "causeway-token-"
	recordKey  = "record.json"
)

// Record is what the inviter keeps of a token.
type Record struct {
	ID string `json:"id"`
	// Hash is jointoken.Hash of the token's secret.
	Hash         []byte                  `json:"hash"`
	Federation   string                  `json:"federation"`
	Cluster      federation.ClusterName  `json:"cluster"`
	Region       federation.Region       `json:"region"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction,omitempty"`
	Expires      time.Time               `json:"expires"`

	// Replaces is the cluster whose name the token takes over; nil for a free name.
	Replaces *federation.Incarnation `json:"replaces,omitempty"`
	// Redeemed is when the token was first redeemed, and Root the SHA-256 of that cluster's bundle.
	Redeemed time.Time `json:"redeemed,omitzero"`
	Root     []byte    `json:"root,omitempty"`
	// Joined says that the cluster has registered since.
	Joined  bool `json:"joined,omitempty"`
	Revoked bool `json:"revoked,omitempty"`

	meta metav1.ObjectMeta // of its Secret, as it was read
}

// State is a token's state in one word.
type State string

// The states.
const (
	Open    State = "Open"
	Used    State = "Used"
	Revoked State = "Revoked"
	Expired State = "Expired"
)

// State is the record's at now.
func (r Record) State(now time.Time) State {
	switch {
	case r.Revoked:
		return Revoked
	case r.Root != nil:
		return Used
	case !now.Before(r.Expires):
		return Expired
	}
	return Open
}

// Store reads and writes the objects of one cluster.
type Store struct {
	reader    client.Reader
	writer    client.Writer
	namespace string
}

// New returns the Store in Causeway's namespace. reader must not cache.
func New(reader client.Reader, writer client.Writer, namespace string) Store {
	return Store{reader: reader, writer: writer, namespace: namespace}
}

// Get reads one record. For a missing one, apierrors.IsNotFound is true of the error.
func (s Store) Get(ctx context.Context, id string) (Record, error) {
	var secret corev1.Secret
	if err := s.reader.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: namePrefix + id}, &secret); err != nil {
		return Record{}, fmt.Errorf("reading token %s: %w", id, err)
	}
	return recordOf(&secret)
}

// List returns the records by expiry. A Secret that holds none is left out: it admits nobody.
func (s Store) List(ctx context.Context) ([]Record, error) {
	var secrets corev1.SecretList
	if err := s.reader.List(ctx, &secrets, client.InNamespace(s.namespace), client.HasLabels{Label}); err != nil {
		return nil, fmt.Errorf("listing tokens: %w", err)
	}
	var out []Record
	for i := range secrets.Items {
		if r, err := recordOf(&secrets.Items[i]); err == nil {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b Record) int { return a.Expires.Compare(b.Expires) })
	return out, nil
}

// Update writes a record that Get or List has returned. If it has changed since, apierrors.IsConflict
// is true of the error.
func (s Store) Update(ctx context.Context, r Record) error {
	if err := s.writer.Update(ctx, r.secret()); err != nil {
		return fmt.Errorf("updating token %s: %w", r.ID, err)
	}
	return nil
}

// Delete removes a record; one that is gone is no error.
func (s Store) Delete(ctx context.Context, r Record) error {
	if err := client.IgnoreNotFound(s.writer.Delete(ctx, r.secret())); err != nil {
		return fmt.Errorf("deleting token %s: %w", r.ID, err)
	}
	return nil
}

func (r Record) secret() *corev1.Secret {
	text, _ := json.Marshal(r) // its times were read from JSON or from the clock
	return &corev1.Secret{ObjectMeta: r.meta, Data: map[string][]byte{recordKey: text}}
}

func recordOf(secret *corev1.Secret) (Record, error) {
	r := Record{meta: secret.ObjectMeta}
	if err := json.Unmarshal(secret.Data[recordKey], &r); err != nil || secret.Name != namePrefix+r.ID {
		return Record{}, fmt.Errorf("secret %s/%s holds no record of a token: delete it", secret.Namespace, secret.Name)
	}
	return r, nil
}
