package kinds

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

// oldMCSVersion is the only one of MCS CRDs from before v1beta1.
const oldMCSVersion = "v1alpha1"

// Absent are the operator's kinds that an API server does not serve, as "resource.group".
type Absent struct {
	// Missing have no CRD, or one that is being deleted.
	Missing []string
	// Outdated have a CRD of the MCS API that serves only an older version. Installing CRDs leaves that one alone.
	Outdated []string
}

// Has reports whether a kind, as "resource.group", is absent.
func (a Absent) Has(name string) bool {
	return slices.Contains(a.Missing, name) || slices.Contains(a.Outdated, name)
}

// String names the kinds and the remedy. It is empty if none is absent.
func (a Absent) String() string {
	var out []string
	if len(a.Missing) > 0 {
		out = append(out, fmt.Sprintf("the API server does not serve %s: install Causeway's CRDs (`kubectl apply --server-side -k config/crd`, or `causeway-operator crds`)",
			strings.Join(a.Missing, ", ")))
	}
	if len(a.Outdated) > 0 {
		out = append(out, fmt.Sprintf("the API server serves %s as %s but not as %s: run `causeway-operator crds --upgrade-mcs`, or set the chart's hooks.upgradeMCS=true; stored objects are kept",
			strings.Join(a.Outdated, ", "), oldMCSVersion, mcs.SchemeGroupVersion.Version))
	}
	return strings.Join(out, "; ")
}

// FindAbsent asks an API server, which needs no permission.
func FindAbsent(ctx context.Context, server discovery.DiscoveryInterface) (Absent, error) {
	var absent Absent
	answers := map[schema.GroupVersion][]metav1.APIResource{}
	serves := func(r schema.GroupVersionResource) (bool, error) {
		if _, asked := answers[r.GroupVersion()]; !asked {
			list, err := discovery.ToDiscoveryInterfaceWithContext(server).ServerResourcesForGroupVersionWithContext(ctx, r.GroupVersion().String())
			switch {
			case apierrors.IsNotFound(err):
				list = &metav1.APIResourceList{}
			case err != nil:
				return false, fmt.Errorf("asking the API server for its kinds: %w", err)
			}
			answers[r.GroupVersion()] = list.APIResources
		}
		// A CRD loses the verb create when its deletion begins, before its objects are deleted.
		return slices.ContainsFunc(answers[r.GroupVersion()], func(a metav1.APIResource) bool { return a.Name == r.Resource && slices.Contains(a.Verbs, "create") }), nil
	}
	for _, k := range all() {
		resource, outdated := k.Resource.GroupResource(), false
		served, err := serves(k.Resource)
		if err == nil && !served && resource.Group == mcs.GroupName {
			outdated, err = serves(resource.WithVersion(oldMCSVersion))
		}
		switch {
		case err != nil:
			return Absent{}, err
		case outdated:
			absent.Outdated = append(absent.Outdated, resource.String())
		case !served:
			absent.Missing = append(absent.Missing, resource.String())
		}
	}
	return absent, nil
}
