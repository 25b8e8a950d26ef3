// Package selfheal creates Secrets and ConfigMaps again that were deleted while the operator still knows their content.
// Nothing else could restore them, and an operator would miss them only at its next start.
//
// It owns the copies in memory. It leaves the content to the controllers, which read and write through it.
// Any goroutine may call it.
//
// Invariants:
//  1. A controller never finds an object missing that this process has seen under the MeshFederation in force.
//  2. Nothing is restored once that MeshFederation is being deleted, or under another one.
//  3. What is restored is the newest version that this process has read or written.
package selfheal

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"sync"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
)

// readEvery is how often the leader looks at the objects that no controller has read meanwhile.
const readEvery = 15 * time.Second

// Deps are what a Healer works with.
type Deps struct {
	// Client may cache; Reader must not.
	Client client.Client
	Reader client.Reader
	// Elected closes when this replica becomes the leader. Only the leader writes.
	Elected <-chan struct{}
	// Secrets and ConfigMaps are the names of the objects in Namespace. No controller may delete one of them.
	Namespace           string
	Secrets, ConfigMaps []string
}

// Healer has the copies.
type Healer struct {
	deps Deps

	mu     sync.Mutex
	copies map[key]*known
}

type key struct {
	kind reflect.Type
	client.ObjectKey
}

// known is the last version of an object, which is nil before the first. under is the MeshFederation that was in force then.
type known struct {
	object client.Object
	under  types.UID
	seen   time.Time
}

// New returns a Healer that knows nothing yet.
func New(deps Deps) *Healer {
	h := &Healer{deps: deps, copies: map[key]*known{}}
	for kind, names := range map[reflect.Type][]string{reflect.TypeFor[*corev1.Secret](): deps.Secrets, reflect.TypeFor[*corev1.ConfigMap](): deps.ConfigMaps} {
		for _, name := range names {
			h.copies[key{kind, client.ObjectKey{Namespace: deps.Namespace, Name: name}}] = &known{}
		}
	}
	return h
}

// Name is the controller's name in logs.
func (h *Healer) Name() string { return "selfheal" }

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets;configmaps,verbs=get;create

// Register adds the Healer to mgr.
func (h *Healer) Register(mgr ctrl.Manager) error { return mgr.Add(h) }

// Start reads the known objects that nobody else reads, until ctx ends.
func (h *Healer) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		for k := range h.copies {
			if last := h.last(k); last.object != nil && time.Since(last.seen) > readEvery {
				_ = h.Get(ctx, k.ObjectKey, deepCopy(last.object)) // the next turn tries again
			}
		}
	}, readEvery)
	return nil
}

// List is that of Deps.Reader.
func (h *Healer) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return h.deps.Reader.List(ctx, list, options...)
}

// Get is that of Deps.Reader, but returns a deleted object as it last was. The leader also creates it again.
func (h *Healer) Get(ctx context.Context, name client.ObjectKey, into client.Object, options ...client.GetOption) error {
	missing := h.note(ctx, into, h.deps.Reader.Get(ctx, name, into, options...))
	last := h.last(key{reflect.TypeOf(into), name})
	if !apierrors.IsNotFound(missing) || last.object == nil {
		return missing
	}
	switch f, err := inforce.Find(ctx, h.deps.Reader); {
	case errors.Is(err, inforce.ErrNone) || err == nil && f.UID != last.under:
		return missing
	case err != nil:
		return err
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(deepCopy(last.object)).Elem())
	if !trigger.Leading(h.deps.Elected) {
		return nil
	}
	into.SetUID("")
	into.SetResourceVersion("")
	switch err := h.Client().Create(ctx, into); {
	case apierrors.IsAlreadyExists(err):
		return h.deps.Reader.Get(ctx, name, into, options...)
	case err != nil:
		ctrl.LoggerFrom(ctx).Error(err, "a deleted object cannot be created again, and the operator's next start will lack it", "object", name)
	default:
		ctrl.LoggerFrom(ctx).Info("created a deleted object again", "object", name)
	}
	return nil
}

func (h *Healer) last(k key) known {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := h.copies[k]; last != nil {
		return *last
	}
	return known{}
}

// note remembers an object that the API server has returned, unless that request has failed. It returns the request's error.
func (h *Healer) note(ctx context.Context, o client.Object, failed error) error {
	last := h.copies[key{reflect.TypeOf(o), client.ObjectKeyFromObject(o)}]
	if failed != nil || last == nil || damaged(o) {
		return failed
	}
	var next known
	if f, _ := inforce.Find(ctx, h.deps.Client); f != nil && ours(o, f) {
		next = known{deepCopy(o), f.UID, time.Now()}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if last.object != nil {
		if order, _ := resourceversion.CompareResourceVersion(o.GetResourceVersion(), last.object.GetResourceVersion()); order < 0 {
			return nil
		}
	}
	*last = next
	return nil
}

// ours says whether the operator has written an object under this MeshFederation. A Secret of the same name may be
// the user's, or cert-manager's, which issues it again.
func ours(o client.Object, f *api.MeshFederation) bool {
	return o.GetLabels()[api.LabelManagedBy] == api.ManagedBy && o.GetAnnotations()[certmanager.CertificateNameKey] == "" &&
		(metav1.GetControllerOf(o) == nil || metav1.IsControlledBy(o, f))
}

// damaged says whether a ConfigMap's JSON does not parse. Its deletion then brings the last good version back.
func damaged(o client.Object) bool {
	if m, ok := o.(*corev1.ConfigMap); ok {
		for name, text := range m.Data {
			if strings.HasSuffix(name, ".json") && !json.Valid([]byte(text)) {
				return true
			}
		}
	}
	return false
}

func deepCopy(o client.Object) client.Object {
	return o.DeepCopyObject().(client.Object) //nolint:errcheck,forcetypeassert // a copy has the type of its original
}

// Client is Deps.Client, whose writes the Healer learns.
func (h *Healer) Client() client.Client { return noting{h.deps.Client, h} }

type noting struct {
	client.Client
	healer *Healer
}

func (c noting) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	return c.healer.note(ctx, o, c.Client.Create(ctx, o, options...))
}

func (c noting) Update(ctx context.Context, o client.Object, options ...client.UpdateOption) error {
	return c.healer.note(ctx, o, c.Client.Update(ctx, o, options...))
}

func (c noting) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.healer.note(ctx, o, c.Client.Patch(ctx, o, patch, options...))
}
