package install

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/crds"
)

// markTimeout is how long the marking of new CRDs goes on after an interruption.
const markTimeout = 10 * time.Second

// crdDefinitions returns the cluster's CRDs of Causeway and of the MCS API.
func crdDefinitions(ctx context.Context, c *Cluster) ([]*metav1.PartialObjectMetadata, error) {
	var all metav1.PartialObjectMetadataList
	all.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinitionList"))
	if err := c.kube.List(ctx, &all); err != nil {
		return nil, fmt.Errorf("reading the CRDs: %w", err)
	}
	var out []*metav1.PartialObjectMetadata
	for i := range all.Items {
		crd := &all.Items[i]
		if resource := schema.ParseGroupResource(crd.Name); resource.Group == api.GroupName ||
			resource.Group == mcs.GroupName && (resource.Resource == mcs.ServiceExportPluralName || resource.Resource == mcs.ServiceImportPluralName) {
			out = append(out, crd)
		}
	}
	return out, nil
}

// applyCRDs does the work of the chart's hook, and marks the CRDs that it has created.
func applyCRDs(ctx context.Context, c *Cluster, upgradeMCS bool) error {
	before, err := crdDefinitions(ctx, c)
	if err != nil {
		return err
	}
	warn := func(format string, args ...any) {
		if strings.HasPrefix(format, "warning") {
			c.say(format, args...)
		}
	}
	if upgradeMCS {
		if err := crds.UpgradeMCS(ctx, c.kube, c.say); err != nil {
			return err
		}
	}
	err = crds.Apply(ctx, c.kube, warn)
	marking, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(markTimeout, cancel) })
	defer stop()
	return errors.Join(err, markNew(marking, c, before))
}

func markNew(ctx context.Context, c *Cluster, before []*metav1.PartialObjectMetadata) error {
	existed := map[string]bool{}
	for _, crd := range before {
		existed[crd.Name] = true
	}
	after, err := crdDefinitions(ctx, c)
	if err != nil {
		return err
	}
	mark := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, annotationCreated, creator))
	for _, crd := range after {
		if existed[crd.Name] {
			continue
		}
		if err := c.kube.Patch(ctx, crd, mark); err != nil {
			return fmt.Errorf("marking CRD %s: %w", crd.Name, err)
		}
	}
	return nil
}

// removeCRDs returns those that it has deleted. Even purge spares the MCS API's, unless init or join has created them.
func removeCRDs(ctx context.Context, c *Cluster, purge bool) (deleted []client.Object, err error) {
	all, err := crdDefinitions(ctx, c)
	if err != nil {
		return nil, err
	}
	var kept, shared []string
	for _, crd := range all {
		if !createdByUs(crd) && schema.ParseGroupResource(crd.Name).Group == mcs.GroupName {
			shared = append(shared, crd.Name)
			continue
		}
		remove := purge
		if !purge && createdByUs(crd) {
			if remove, err = unusedCRD(ctx, c, crd); err != nil {
				return nil, err
			}
		}
		if !remove {
			kept = append(kept, crd.Name)
			continue
		}
		if err := c.kube.Delete(ctx, crd); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("deleting CRD %s: %w", crd.Name, err)
		}
		deleted = append(deleted, crd)
	}
	if len(kept) > 0 {
		c.say("kept CRDs that hold your objects or were there before: %s; `causewayctl leave --purge` deletes them", strings.Join(kept, ", "))
	}
	if len(shared) > 0 {
		c.say("kept CRDs that causewayctl has not created, and that another controller may use: %s", strings.Join(shared, ", "))
	}
	return deleted, nil
}

// unusedCRD reports whether there is no object of a CRD's kind.
func unusedCRD(ctx context.Context, c *Cluster, crd client.Object) (bool, error) {
	kind, err := c.kube.RESTMapper().KindFor(schema.ParseGroupResource(crd.GetName()).WithVersion(""))
	var objects metav1.PartialObjectMetadataList
	if err == nil {
		objects.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		err = c.kube.List(ctx, &objects, client.Limit(1))
	}
	if err != nil && crd.GetDeletionTimestamp() == nil {
		return false, fmt.Errorf("looking for %s: %w", crd.GetName(), err)
	}
	return len(objects.Items) == 0, nil
}
