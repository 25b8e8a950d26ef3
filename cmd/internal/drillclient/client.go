package drillclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// ErrNotFound means that the drill was applied in another cluster, if at all.
var ErrNotFound = errors.New("this cluster has no FailoverDrill")

// Client works on the FailoverDrills of one cluster.
type Client struct{ kube client.Client }

// New returns a Client. The scheme of kube must know FailoverDrill.
func New(kube client.Client) Client { return Client{kube: kube} }

// Request identifies a requested run.
type Request struct {
	// Drill is the name of the FailoverDrill.
	Drill string
	// token is the value of the run annotation. The run's name ends with it.
	token string
}

func newToken() string { return strconv.FormatInt(time.Now().UnixMilli(), 36) }

// Get reads a drill.
func (c Client) Get(ctx context.Context, name string) (*api.FailoverDrill, error) {
	var d api.FailoverDrill
	err := c.kube.Get(ctx, client.ObjectKey{Name: name}, &d)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%w %s", ErrNotFound, name)
	}
	if err != nil {
		return nil, fmt.Errorf("reading FailoverDrill %s: %w", name, err)
	}
	return &d, nil
}

// List reads all drills. Without an error the result is never nil.
func (c Client) List(ctx context.Context) ([]api.FailoverDrill, error) {
	var all api.FailoverDrillList
	if err := c.kube.List(ctx, &all); err != nil {
		return nil, fmt.Errorf("listing FailoverDrills: %w", err)
	}
	return append([]api.FailoverDrill{}, all.Items...), nil
}

// Start requests a run of an existing drill.
func (c Client) Start(ctx context.Context, name string) (Request, error) {
	r := Request{Drill: name, token: newToken()}
	return r, c.annotate(ctx, name, api.AnnotationDrillRun, r.token)
}

// Abort asks for the end of the run in progress, and returns that run's name.
func (c Client) Abort(ctx context.Context, name string) (string, error) {
	d, err := c.Get(ctx, name)
	if err != nil {
		return "", err
	}
	if ended(d.Status.Phase) || d.Status.Phase == "" {
		return "", fmt.Errorf("drill %s has no run in progress", name)
	}
	return d.Status.Run, c.annotate(ctx, name, api.AnnotationDrillAbort, d.Status.Run)
}

func (c Client) annotate(ctx context.Context, name, key, value string) error {
	patch, err := json.Marshal(map[string]map[string]map[string]string{"metadata": {"annotations": {key: value}}})
	if err != nil {
		return err
	}
	d := &api.FailoverDrill{}
	d.Name = name
	err = c.kube.Patch(ctx, d, client.RawPatch(types.MergePatchType, patch))
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w %s", ErrNotFound, name)
	}
	if err != nil {
		return fmt.Errorf("updating FailoverDrill %s: %w", name, err)
	}
	return nil
}

// Apply creates or updates the one FailoverDrill of a manifest, by server-side apply, and requests
// a run in the same write. A new drill that was applied and then started would run twice.
func (c Client) Apply(ctx context.Context, manifest []byte) (Request, error) {
	var d unstructured.Unstructured
	if err := yaml.Unmarshal(manifest, &d.Object); err != nil {
		return Request{}, fmt.Errorf("reading the manifest: %w", err)
	}
	if d.GetKind() != "FailoverDrill" || d.GetName() == "" {
		return Request{}, fmt.Errorf("the manifest must contain one FailoverDrill with a name; its kind is %q", d.GetKind())
	}
	annotations := d.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	r := Request{Drill: d.GetName(), token: newToken()}
	annotations[api.AnnotationDrillRun] = r.token
	d.SetAnnotations(annotations)
	// With force: the annotation may have been set by hand since, and the manifest's spec must win.
	if err := c.kube.Apply(ctx, client.ApplyConfigurationFromUnstructured(&d), client.FieldOwner("causewayctl"), client.ForceOwnership); err != nil {
		return Request{}, fmt.Errorf("applying FailoverDrill %s: %w", d.GetName(), err)
	}
	return r, nil
}
