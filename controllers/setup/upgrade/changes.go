package upgrade

import (
	"context"
	"fmt"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation/version"
)

// Change is an object or a setting whose behaviour this version alters.
type Change struct {
	// Object names it, Effect says what the upgrade does to it, and Remedy how to prevent that.
	Object, Effect, Remedy string
	// Manifest is the YAML that Remedy asks to apply, if any.
	Manifest string
}

// Changes are those of one cluster.
type Changes []Change

// entries each find one kind of change.
var entries = []func(context.Context, *cluster) (Changes, error){
	refusedPolicies,
	renamedImages,
	changedExports,
	refusedAccess,
	isolatedExports,
}

// Find lists what the upgrade will change in a cluster. It is empty once the cluster has left the latest release.
func Find(ctx context.Context, kube client.Client, from Installed) (Changes, error) {
	if !from.pending {
		return nil, nil
	}
	c, err := readCluster(ctx, kube, from)
	if err != nil {
		return nil, err
	}
	return c.changes(ctx)
}

func (c *cluster) changes(ctx context.Context) (Changes, error) {
	var all Changes
	for _, entry := range entries {
		found, err := entry(ctx, c)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func renamedImages(_ context.Context, c *cluster) (Changes, error) {
	if !c.installed.byOverlay {
		return nil, nil
	}
	return Changes{{
		Object: "your kustomize overlay",
		Effect: "the bases now name their images causeway.invalid/causeway-operator and causeway.invalid/causeway-gateway. New pods cannot start until the overlay replaces those names.",
		Remedy: "under images, write causeway.invalid/ for causeway/ in each name, and give each entry a newName.",
	}}, nil
}

// String is a YAML stream for `kubectl apply`: a comment for each change, and its manifest.
func (all Changes) String() string {
	var out strings.Builder
	for _, c := range all {
		for line := range strings.Lines(fmt.Sprintf("%s: %s\nTo do: %s\n", c.Object, c.Effect, c.Remedy)) {
			out.WriteString("# " + line)
		}
		out.WriteString(c.Manifest + "---\n")
	}
	return out.String()
}

// Refusal is the error that stops the upgrade, or nil. howToAccept names the flag or value that sets accepted.
func (all Changes) Refusal(accepted bool, howToAccept string) error {
	if accepted || len(all) == 0 {
		return nil
	}
	return fmt.Errorf("this version behaves differently from %s here:\n\n%s\nDo what each entry says, and upgrade again. To accept the new behaviour instead, %s",
		version.Latest().Number, all, howToAccept)
}
