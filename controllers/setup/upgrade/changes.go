package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/version"
)

// Values are the chart values that the check reads, as they will be after the upgrade. The chart's hook passes the same keys.
type Values struct {
	Gateway struct {
		ExtraArgs []string `json:"extraArgs"`
		// Args are all arguments of the gateways, in an installation whose values are unknown.
		Args []string `json:"-"`
	} `json:"gateway"`
	MeshFederation struct {
		Create bool `json:"create"`
	} `json:"meshFederation"`
	PolicyStore struct {
		UnsignedValues string `json:"unsignedValues"`
	} `json:"policyStore"`
	IssuerRef api.IssuerReference `json:"issuerRef"`
	Admin     struct {
		LoopbackOnly bool `json:"loopbackOnly"`
	} `json:"admin"`
}

// Change is an object or a chart value whose behaviour this version alters.
type Change struct {
	// Object names it, Effect says what the upgrade does to it, and Remedy how to prevent that.
	Object, Effect, Remedy string
	// Manifest is the YAML that Remedy asks to apply, if any.
	Manifest string
	// Fatal says that Causeway would not start, so that the change cannot be accepted.
	Fatal bool
}

// Changes are those of one cluster.
type Changes []Change

// Find lists what the upgrade will change in a cluster. It is empty once the cluster has left the latest release.
func Find(ctx context.Context, kube client.Client, from Installed, values Values) (Changes, error) {
	if !from.pending {
		return nil, nil
	}
	unsigned, unsignedErr := unsignedValues(ctx, kube, values)
	metrics, metricsErr := removedMetrics(ctx, kube)
	saved, savedErr := savedCopy(ctx, kube, from.namespace)
	exports, exportsErr := restrictedExports(ctx, kube, &saved)
	self, selfErr := ownName(ctx, kube)
	standbys, standbysErr := standbyExports(ctx, kube, self, &saved)
	promotions, promotionsErr := unnumberedPromotions(ctx, kube, self, &saved)
	inherited, inheritedErr := inheritedSettings(ctx, kube, self, &saved)
	issuer, issuerErr := issuerKind(ctx, kube, values)
	unnamed, unnamedErr := unnamedGateways(ctx, kube)
	return slices.Concat(fullHandshakes(values), unsigned, issuer, adminRoutes(from, values), metrics, exports, standbys, promotions, inherited, unnamed),
		errors.Join(unsignedErr, issuerErr, metricsErr, savedErr, exportsErr, selfErr, standbysErr, promotionsErr, inheritedErr, unnamedErr)
}

// savedCopy reads this cluster's saved copy of the policy store.
func savedCopy(ctx context.Context, kube client.Client, namespace string) (saved policystore.SavedCopy, err error) {
	data, _, err := memory.New(kube, namespace).Recall(ctx)
	if err == nil && data != nil {
		saved, err = policystore.ReadSavedCopy(data)
	}
	if err != nil {
		return saved, fmt.Errorf("reading the saved copy of the policy store, which an operator may be writing: %w; try again", err)
	}
	return saved, nil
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
	open := slices.DeleteFunc(slices.Clone(all), func(c Change) bool { return accepted && !c.Fatal })
	if len(open) == 0 {
		return nil
	}
	next := "Do what each entry says, and upgrade again."
	if slices.ContainsFunc(open, func(c Change) bool { return !c.Fatal }) {
		next += " To accept the new behaviour instead, " + howToAccept + "."
	}
	return fmt.Errorf("this version behaves differently from %s here:\n\n%s\n%s", version.Latest().Number, open, next)
}
