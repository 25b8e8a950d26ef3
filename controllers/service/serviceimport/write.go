package serviceimport

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/service/exportedmeta"
	"github.com/causeway-mesh/causeway/federation"
)

// annotationDerived names the derived Service on its import, as mcs-api's own
// controller does.
const annotationDerived = "multicluster.kubernetes.io/derived-service"

// DerivedName is the name of an import's Service: "derived-" and ten characters of
// a hash, as mcs-api proposes. It cannot clash with the exported Service's name.
func DerivedName(name federation.ServiceName) string {
	return "derived-" + digest(name.String())
}

// digest is ten characters of a hash that may stand in an object's name.
func digest(of string) string {
	sum := sha256.Sum256([]byte(of))
	text := base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:])
	return strings.ToLower(text[:10])
}

// writeImport creates or updates the ServiceImport, without its status. It returns
// nil if the namespace went away meanwhile.
func (c *Controller) writeImport(ctx context.Context, name federation.ServiceName, m merged, ports allotted, have *mcs.ServiceImport) (*mcs.ServiceImport, error) {
	want := have
	if have == nil {
		want = &mcs.ServiceImport{ObjectMeta: metav1.ObjectMeta{
			Namespace: name.Namespace, Name: name.Name,
			Labels: map[string]string{api.LabelManagedBy: api.ManagedBy},
		}}
	} else {
		want = have.DeepCopy()
	}
	if want.Annotations == nil {
		want.Annotations = map[string]string{}
	}
	want.Annotations[api.AnnotationEgressPorts] = ports.annotation()
	want.Annotations[annotationDerived] = DerivedName(name)
	exportedmeta.Apply(&want.ObjectMeta, m.properties.Labels, m.properties.Annotations)
	if delete(want.Labels, api.LabelFenced); m.fenced {
		want.Labels[api.LabelFenced] = "true"
	}
	if err := tenantlabels.Label(ctx, c.client, c.labels, want); err != nil {
		return nil, err
	}
	m.describe(&want.Spec)
	if m.headless {
		delete(want.Annotations, annotationDerived)
	}
	if have == nil {
		err := c.client.Create(ctx, want)
		if apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return nil, nil // the watch brings what is there
		}
		return want, err
	}
	return want, c.patch(ctx, have, want)
}

// writeIPs copies the derived Service's addresses into the import.
func (c *Controller) writeIPs(ctx context.Context, i *mcs.ServiceImport, service *corev1.Service) error {
	before := i.DeepCopy()
	i.Spec.IPs, i.Spec.IPFamilies = nil, service.Spec.IPFamilies
	for _, ip := range service.Spec.ClusterIPs {
		if ip != "" && ip != corev1.ClusterIPNone {
			i.Spec.IPs = append(i.Spec.IPs, ip)
		}
	}
	return c.patch(ctx, before, i)
}

// errBehind: an object is there that the cache does not show yet.
var errBehind = errors.New("the cache is behind")

// notManagedError: an object that we need is somebody else's.
type notManagedError struct{ what string }

func (e notManagedError) Error() string { return e.what + " was not created by Causeway" }

// read fills in the object of o's name, and says whether there is one. It returns notManagedError
// for one that is not ours; kind is for that message.
func (c *Controller) read(ctx context.Context, kind string, o client.Object) (found bool, err error) {
	switch err := c.client.Get(ctx, client.ObjectKeyFromObject(o), o); {
	case err != nil:
		return false, client.IgnoreNotFound(err)
	case !managed(o):
		return false, notManagedError{fmt.Sprintf("%s %q", kind, o.GetName())}
	}
	return true, nil
}

// write creates want, or patches what was found.
func (c *Controller) write(ctx context.Context, found bool, have, want client.Object) error {
	if err := tenantlabels.Label(ctx, c.client, c.labels, want); err != nil {
		return err
	}
	if found {
		return c.patch(ctx, have, want)
	}
	c.wrote.Store(time.Now().UnixNano())
	err := c.client.Create(ctx, want)
	if apierrors.IsAlreadyExists(err) {
		return errBehind
	}
	return err
}

// discard deletes an object of ours.
func (c *Controller) discard(ctx context.Context, o client.Object) error {
	return client.IgnoreNotFound(c.client.Delete(ctx, o))
}

// own labels an object as this import's.
func (c *Controller) own(i *mcs.ServiceImport, o client.Object, more map[string]string) {
	labels := o.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	labels[api.LabelManagedBy] = api.ManagedBy
	maps.Copy(labels, more)
	o.SetLabels(labels)
	// It fails only for another controller's object, which managed() has ruled out.
	_ = ctrl.SetControllerReference(i, o, c.client.Scheme())
}

// patch writes what differs, and nothing if nothing does.
func (c *Controller) patch(ctx context.Context, have, want client.Object) error {
	if equality.Semantic.DeepEqual(have, want) {
		return nil
	}
	c.wrote.Store(time.Now().UnixNano())
	return c.client.Patch(ctx, want, client.MergeFrom(have))
}
