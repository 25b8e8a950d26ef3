package crds

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The versions of the MCS API that must be served.
const (
	operatorVersion = "v1beta1"
	dnsVersion      = "v1alpha1" // CoreDNS watches ServiceImports in it
)

// UpgradeMCS makes the MCS CRDs that exist serve both v1beta1 and v1alpha1. It removes no
// version, so every stored object stays readable. Call Apply after it, which creates
// missing CRDs and waits until all are served.
func UpgradeMCS(ctx context.Context, c client.Client, say func(format string, args ...any)) error {
	all, err := read()
	if err != nil {
		return err
	}
	for _, d := range all {
		if !d.shared {
			continue
		}
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return upgradeShared(ctx, c, d.object, say) })
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("upgrading %s: %w", d.object.GetName(), err)
		}
	}
	return nil
}

func upgradeShared(ctx context.Context, c client.Client, manifest *unstructured.Unstructured, say func(string, ...any)) error {
	want, err := typed(manifest)
	if err != nil {
		return err
	}
	have, err := installed(ctx, c, manifest)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc([]string{dnsVersion, operatorVersion}, func(v string) bool { return slices.Contains(servedVersions(have), v) })
	if len(missing) == 0 {
		return nil
	}
	if conversion := have.Spec.Conversion; conversion != nil && conversion.Strategy == apiextensionsv1.WebhookConverter {
		return fmt.Errorf("it lacks %s and has a conversion webhook, which may not know that version: upgrade the software that installed it", strings.Join(missing, " and "))
	}
	serveVersions(have, want)
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(have)
	if err != nil {
		return err
	}
	if err := c.Update(ctx, &unstructured.Unstructured{Object: object}, owner); err != nil {
		return err
	}
	say("%s upgraded: it now serves %s too", have.Name, strings.Join(missing, " and "))
	return nil
}

// serveVersions gives a CRD from before v1beta1 the schemas of want. Any other may be newer
// than want: it keeps its schemas and its storage version.
func serveVersions(have, want *apiextensionsv1.CustomResourceDefinition) {
	if len(have.Spec.Versions) == 1 && have.Spec.Versions[0].Name == dnsVersion {
		have.Spec.Versions = want.Spec.Versions
		if have.Labels == nil {
			have.Labels = map[string]string{}
		}
		maps.Copy(have.Labels, want.Labels) // they name the release of the schemas
		return
	}
	for _, version := range want.Spec.Versions {
		i := slices.IndexFunc(have.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Name == version.Name })
		if i >= 0 {
			have.Spec.Versions[i].Served = true
			continue
		}
		version.Storage = false
		have.Spec.Versions = append(have.Spec.Versions, version)
	}
}

// checkShared fails for an MCS CRD that the operator cannot use, and warns of one that CoreDNS cannot.
func checkShared(ctx context.Context, c client.Client, manifest *unstructured.Unstructured, say func(string, ...any)) error {
	const remedy = "run `causeway-operator crds --upgrade-mcs`, or set the chart's hooks.upgradeMCS=true; stored objects are kept"
	have, err := installed(ctx, c, manifest)
	if err != nil {
		return fmt.Errorf("reading %s: %w", manifest.GetName(), err)
	}
	versions := servedVersions(have)
	if !slices.Contains(versions, operatorVersion) {
		return fmt.Errorf("%s serves %v but not %s, which the operator needs: %s", have.Name, versions, operatorVersion, remedy)
	}
	if have.Spec.Names.Kind == "ServiceImport" && !slices.Contains(versions, dnsVersion) {
		say("warning: %s does not serve %s, which CoreDNS watches, so no name in clusterset.local resolves: %s", have.Name, dnsVersion, remedy)
	}
	return nil
}

func servedVersions(crd *apiextensionsv1.CustomResourceDefinition) []string {
	var names []string
	for _, v := range crd.Spec.Versions {
		if v.Served {
			names = append(names, v.Name)
		}
	}
	return names
}

func installed(ctx context.Context, c client.Client, manifest *unstructured.Unstructured) (*apiextensionsv1.CustomResourceDefinition, error) {
	have := manifest.DeepCopy()
	if err := c.Get(ctx, client.ObjectKeyFromObject(have), have); err != nil {
		return nil, err
	}
	return typed(have)
}

func typed(u *unstructured.Unstructured) (*apiextensionsv1.CustomResourceDefinition, error) {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	return crd, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, crd)
}
