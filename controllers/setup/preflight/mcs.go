package preflight

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/client-go/kubernetes"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

// oldMCSVersion is the only one of MCS CRDs from before v1beta1.
const oldMCSVersion = "v1alpha1"

// outdated says whether a missing kind of the MCS API is served in the older version.
// Installing CRDs does not help then: those that exist are left alone.
func outdated(ctx context.Context, client kubernetes.Interface, known map[string][]string, k kind) (bool, error) {
	if k.group != mcs.GroupName {
		return false, nil
	}
	k.version = oldMCSVersion
	served, err := resources(ctx, client, known, k)
	return slices.Contains(served, k.resource), err
}

func versionMissing(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the API server serves %s as %s but not as %s: run `causeway-operator crds --upgrade-mcs`, or set the chart's hooks.upgradeMCS=true; stored objects are kept",
		strings.Join(names, ", "), oldMCSVersion, mcs.SchemeGroupVersion.Version)
}
