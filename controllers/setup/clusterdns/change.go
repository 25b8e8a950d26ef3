package clusterdns

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// Change is an edit of one key of one ConfigMap, not yet written.
type Change struct {
	key    string
	before string
	after  *corev1.ConfigMap // without a resource version if it is to be created
}

// edit sets a key of a copy of the ConfigMap; an empty text deletes the key.
func edit(cm *corev1.ConfigMap, key, text string) Change {
	c := Change{key: key, before: cm.Data[key], after: cm.DeepCopy()}
	if c.after.Data == nil {
		c.after.Data = map[string]string{}
	}
	if c.after.Data[key] = text; text == "" {
		delete(c.after.Data, key)
	}
	return c
}

// String names what is changed.
func (c Change) String() string { return place(c.after, c.key) }

// Diff returns the change in unified format.
func (c Change) Diff() (string, error) {
	name := c.after.Namespace + "/" + c.after.Name + "/" + c.key
	return difflib.GetUnifiedDiffString(difflib.UnifiedDiff{
		A: lines(c.before), B: lines(c.after.Data[c.key]), FromFile: name, ToFile: name, Context: 3,
	})
}

func lines(text string) []string {
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return slices.Collect(strings.Lines(text))
}

// Apply writes the change. It fails with a conflict if the ConfigMap was edited since it was read.
func (c Change) Apply(ctx context.Context, kube client.Client) error {
	cm := c.after.DeepCopy()
	var err error
	switch {
	case cm.ResourceVersion == "":
		metav1.SetMetaDataLabel(&cm.ObjectMeta, api.LabelManagedBy, api.ManagedBy)
		err = kube.Create(ctx, cm)
	case cm.Name == customName && cm.Labels[api.LabelManagedBy] == api.ManagedBy && len(cm.Data)+len(cm.BinaryData) == 0:
		err = kube.Delete(ctx, cm, client.Preconditions{ResourceVersion: &cm.ResourceVersion})
	default:
		err = kube.Update(ctx, cm)
	}
	switch {
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%s was edited meanwhile and is left as it is; run the command again: %w", c, err)
	case apierrors.IsForbidden(err):
		return fmt.Errorf("writing %s: %w; run the command as a user who may edit that ConfigMap", c, err)
	case err != nil:
		return fmt.Errorf("writing %s: %w", c, err)
	}
	return nil
}

// configMap reads one of kube-system; one that does not exist is empty and has no resource version.
func configMap(ctx context.Context, kube client.Reader, name string) (*corev1.ConfigMap, error) {
	cm := &corev1.ConfigMap{Namespace: metav1.NamespaceSystem, Name: name}
	if err := kube.Get(ctx, client.ObjectKeyFromObject(cm), cm); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", metav1.NamespaceSystem, name, err)
	}
	return cm, nil
}

func place(cm *corev1.ConfigMap, key string) string {
	return fmt.Sprintf("ConfigMap %s/%s, key %s", cm.Namespace, cm.Name, key)
}
