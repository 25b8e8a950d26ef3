package rotation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// The objects, all in Causeway's namespace. They are deleted with the MeshFederation.
const (
	// ConfigMapStatus holds the Status.
	ConfigMapStatus = "causeway-rotation"
	// ConfigMapUpdates holds this cluster's updates, and those that it has followed.
	ConfigMapUpdates = "causeway-key-updates"
	// SecretNextCA holds the new CA until the rotation ends.
	SecretNextCA = "causeway-next-ca" //nolint:gosec // a name

	dataKey = "state.json"
)

// Status is what `causewayctl trust status` shows.
type Status struct {
	Cluster      federation.ClusterName `json:"cluster"`
	Certificates []rotation.Certificate `json:"certificates"`
	Members      []Member               `json:"members"`
	// AdmittedRoots are those that members with admissions hold of this cluster, as PEM. Rotations change them.
	AdmittedRoots string `json:"admittedRoots,omitempty"`
	// Rotation is the one under way, or the last one.
	Rotation Rotation `json:"rotation,omitzero"`
}

// Member is another cluster's part in rotations.
type Member struct {
	Name federation.ClusterName `json:"name"`
	Live bool                   `json:"live"`
	// Kind and Phase are those of its own rotation under way.
	Kind  rotation.Kind  `json:"kind,omitempty"`
	Phase rotation.Phase `json:"phase,omitempty"`
}

// Rotation is a request, and how far the operator has come with it.
type Rotation struct {
	Kind    rotation.Kind  `json:"kind"`
	Phase   rotation.Phase `json:"phase"`
	Started time.Time      `json:"started"`
	// Since is when the phase began.
	Since time.Time `json:"since,omitzero"`
	// Grace bounds how long the phase Drain waits for other members.
	Grace metav1.Duration `json:"grace"`
	// NextCA is the key of the CA in SecretNextCA. Without one, the user switches the issuer.
	NextCA identity.KeyID `json:"nextCA,omitempty"`
	// Roots is the new root, as PEM.
	Roots string `json:"roots,omitempty"`
	// OldKeys are those to retire.
	OldKeys []identity.KeyID `json:"oldKeys,omitempty"`
	// StoreRequest is rotation.Statement.StoreRequest.
	StoreRequest string `json:"storeRequest,omitempty"`
	// Reissued is when cert-manager was last asked for new certificates.
	Reissued time.Time `json:"reissued,omitzero"`
	// Abort asks the operator to take the rotation back.
	Abort bool `json:"abort,omitempty"`
	// Obstacles say what the phase waits for, or why the rotation was refused.
	Obstacles []rotation.Obstacle `json:"obstacles,omitempty"`
}

// CanAbort reports whether no certificate depends on the rotation's CA or key yet.
func (r Rotation) CanAbort() bool {
	return r.Phase == rotation.Requested || r.Phase == rotation.Publish ||
		r.Phase == rotation.Activate && (r.Kind == rotation.Leaf || r.Kind == rotation.Intermediate)
}

// updates is the content of ConfigMapUpdates.
type updates struct {
	Own rotation.History `json:"own,omitempty"`
	// BothRoots are trusted for our own domain while its root is replaced, as PEM. At other times the
	// issuer's ca.crt says which are.
	BothRoots string                                       `json:"bothRoots,omitempty"`
	Followed  map[federation.ClusterName]rotation.Followed `json:"followed,omitempty"`
}

// document is a value that a ConfigMap holds as JSON.
type document[T any] struct {
	value T
	meta  metav1.ObjectMeta // as it was read
	saved string            // the text of value as it was read
}

// read returns the zero value if the ConfigMap is missing, or is left over from an earlier MeshFederation.
func read[T any](ctx context.Context, reader client.Reader, namespace, name string, owner *api.MeshFederation) (*document[T], error) {
	m := &corev1.ConfigMap{Namespace: namespace, Name: name}
	if err := reader.Get(ctx, client.ObjectKeyFromObject(m), m); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", namespace, name, err)
	}
	d := &document[T]{meta: m.ObjectMeta}
	if c := metav1.GetControllerOf(m); m.Data[dataKey] != "" && (c == nil || c.UID == owner.UID) { // one from a backup has no owner
		if err := json.Unmarshal([]byte(m.Data[dataKey]), &d.value); err != nil {
			return nil, fmt.Errorf("ConfigMap %s/%s is damaged, restore or delete it: %w", namespace, name, err)
		}
	}
	d.saved = d.text()
	return d, nil
}

func (d *document[T]) text() string {
	text, _ := json.Marshal(d.value) // strings, numbers and times cannot fail
	return string(text)
}

func (d *document[T]) changed() bool { return d.text() != d.saved }

// version identifies the value as it was read.
func (d *document[T]) version() string {
	sum := sha256.Sum256([]byte(d.saved))
	return hex.EncodeToString(sum[:])
}

// save writes a changed value. It fails with a conflict if somebody else has written since it was read.
func (d *document[T]) save(ctx context.Context, writer client.Writer, owner *api.MeshFederation) (err error) {
	if !d.changed() {
		return nil
	}
	m := &corev1.ConfigMap{ObjectMeta: owned(d.meta, owner), Data: map[string]string{dataKey: d.text()}}
	if err := put(ctx, writer, m); err != nil {
		return err
	}
	d.meta, d.saved = m.ObjectMeta, m.Data[dataKey]
	return nil
}

func owned(m metav1.ObjectMeta, owner *api.MeshFederation) metav1.ObjectMeta {
	m.Labels = map[string]string{api.LabelManagedBy: api.ManagedBy}
	m.OwnerReferences = []metav1.OwnerReference{{APIVersion: api.GroupVersion.String(), Kind: "MeshFederation", Name: owner.Name, UID: owner.UID, Controller: new(true)}}
	return m
}

// put creates an object, or updates one that was read.
func put(ctx context.Context, writer client.Writer, o client.Object) (err error) {
	if o.GetResourceVersion() == "" {
		err = writer.Create(ctx, o)
	} else {
		err = writer.Update(ctx, o)
	}
	if err != nil {
		return fmt.Errorf("writing %s/%s: %w", o.GetNamespace(), o.GetName(), err)
	}
	return nil
}

// objects reads and writes the Secrets of one cluster.
type objects struct {
	writer    client.Writer
	reader    client.Reader // uncached
	namespace string
}

// secret returns one without data and resource version if it does not exist.
func (o objects) secret(ctx context.Context, name string) (*corev1.Secret, error) {
	s := &corev1.Secret{Namespace: o.namespace, Name: name}
	if err := o.reader.Get(ctx, client.ObjectKeyFromObject(s), s); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading Secret %s/%s: %w", o.namespace, name, err)
	}
	if s.Data == nil {
		s.Data = map[string][]byte{}
	}
	return s, nil
}

// putSecret writes a Secret that goes with the MeshFederation.
func (o objects) putSecret(ctx context.Context, name string, owner *api.MeshFederation, data map[string][]byte) error {
	s, err := o.secret(ctx, name)
	if err != nil {
		return err
	}
	s.ObjectMeta, s.Data = owned(s.ObjectMeta, owner), data
	return put(ctx, o.writer, s)
}

func (o objects) deleteSecret(ctx context.Context, name string) error {
	return client.IgnoreNotFound(o.writer.Delete(ctx, &corev1.Secret{Namespace: o.namespace, Name: name}))
}
