package credentials

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

// annotationSecretVersion is the resource version of the certificate's Secret that a pod was last told of.
const annotationSecretVersion = api.GroupName + "/secret-version"

// Delivery hastens renewed certificates to the pods that mount them. The kubelet updates a mounted Secret only about
// once a minute, and whenever the pod changes.
type Delivery struct {
	client    client.Writer
	reader    client.Reader
	namespace string
	// delivered has the resource version of each Secret whose pods have all been told.
	delivered map[string]string
}

// NewDelivery returns a Delivery for the operator's namespace. reader must not cache.
func NewDelivery(c client.Writer, reader client.Reader, namespace string) *Delivery {
	return &Delivery{client: c, reader: reader, namespace: namespace, delivered: map[string]string{}}
}

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=pods,verbs=patch

// Reconcile annotates the pods of each Secret that has changed.
func (d *Delivery) Reconcile(ctx context.Context) error {
	for _, name := range []string{api.CertificateGateway, builtinstore.SecretServer} {
		secret := &metav1.PartialObjectMetadata{APIVersion: "v1", Kind: "Secret"}
		if err := d.reader.Get(ctx, client.ObjectKey{Namespace: d.namespace, Name: name}, secret); client.IgnoreNotFound(err) != nil {
			return err
		}
		if secret.ResourceVersion == d.delivered[name] {
			continue
		}
		if err := d.tell(ctx, name, secret.ResourceVersion); err != nil {
			return fmt.Errorf("telling the pods of Secret %s/%s that it has changed: %w", d.namespace, name, err)
		}
		d.delivered[name] = secret.ResourceVersion
	}
	return nil
}

func (d *Delivery) tell(ctx context.Context, secret, version string) error {
	var pods corev1.PodList
	if err := d.reader.List(ctx, &pods, client.InNamespace(d.namespace)); err != nil {
		return err
	}
	for i := range pods.Items {
		pod := &pods.Items[i]
		mounts := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Secret != nil && v.Secret.SecretName == secret })
		if !mounts || pod.Annotations[annotationSecretVersion] == version {
			continue
		}
		before := pod.DeepCopy()
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationSecretVersion, version)
		if err := d.client.Patch(ctx, pod, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return nil
}
