package install

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/setup/crds"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
)

// UpgradeOptions describe an upgrade to the embedded chart.
type UpgradeOptions struct {
	ChartOptions
	// Force allows a step back, a step over a release, and values that cut the cluster off from its federation.
	Force bool
	// AcceptChanges goes on although objects will behave differently.
	AcceptChanges bool
	// DryRun plans an upgrade whatever it changes.
	DryRun bool
}

// PlanUpgrade plans an upgrade to the embedded chart. It keeps the values that were set, except
// the image.tag and image.digests of another version, which would keep the old images running.
func PlanUpgrade(ctx context.Context, c *Cluster, o UpgradeOptions) (*Plan, error) {
	given, err := o.values()
	if err != nil {
		return nil, err
	}
	previous, err := c.installed(ctx)
	switch {
	case err != nil:
		return nil, err
	case previous == nil:
		return nil, errors.New("this cluster has no installation of Causeway: check --context, or run `causewayctl init` or `causewayctl join`")
	case previous.Removing:
		return nil, errRemoving
	}
	previous.Values = previous.Pinned()
	from, err := checkStep(ctx, c, o.Force)
	if err != nil {
		return nil, err
	}
	if !o.AcceptChanges && !o.DryRun {
		changes, err := upgrade.Find(ctx, c.kube, from)
		if err != nil {
			return nil, refusal(fmt.Errorf("%w. To upgrade without knowing what changes, give --accept-changes", err))
		}
		if err := changes.Refusal(false, "give --accept-changes"); err != nil {
			return nil, refusal(err)
		}
	}
	if !o.Force {
		after := previous.Values.With(given)
		if err := refusal(checkStaysConnected(previous.Values, after), checkLocation(ctx, c, previous.Values, after)); err != nil {
			return nil, err
		}
	}
	if previous.Version != c.version {
		previous.Values.UnpinImages()
	}
	values := previous.Values.With(given)
	if err := refusal(sameMember(previous.Values, values), c.checkPermissions(ctx)); err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, previous, values, DNSSkip)
	if err != nil {
		return nil, err
	}
	// Older CRDs would drop the fields of newer objects.
	p.keepCRDs = !p.all.Bool("hooks.crds") || from.NewerThan(c.version)
	if err := refusal(dryRun(ctx, c, p)); err != nil {
		return nil, err
	}
	c.warnOfSoleVoter(ctx)
	p.Takes = c.upgradeTime(ctx, p.all)
	return p, nil
}

// UpgradeChanges lists what an upgrade would change. It also works for an installation that is no Helm release.
func UpgradeChanges(ctx context.Context, c *Cluster, o UpgradeOptions) (upgrade.Changes, error) {
	from, err := checkStep(ctx, c, o.Force)
	if err != nil {
		return nil, err
	}
	return upgrade.Find(ctx, c.kube, from)
}

// checkStep returns what is installed, and refuses to skip a release.
func checkStep(ctx context.Context, c *Cluster, force bool) (upgrade.Installed, error) {
	from, err := upgrade.ReadInstalled(ctx, c.kube, namespace)
	if err != nil {
		return from, err
	}
	if err := upgrade.CheckStep(from, c.version); err != nil && !force {
		return from, refusal(fmt.Errorf("%w, or give --force", err))
	}
	return from, nil
}

// dryRun asks the API server whether it would accept all that an upgrade writes. The installed CRDs judge the objects.
func dryRun(ctx context.Context, c *Cluster, p *Plan) error {
	var values upgrade.Values
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(p.all, &values); err != nil {
		return fmt.Errorf("reading the chart values: %w", err)
	}
	if err := upgrade.CheckStore(ctx, c.kube, namespace, values); err != nil || p.byFlux {
		return err
	}
	if !p.keepCRDs {
		if err := crds.DryRun(ctx, c.kube); err != nil {
			return err
		}
		if _, err := c.kube.RESTMapper().RESTMapping(api.GroupVersion.WithKind("MeshFederation").GroupKind()); meta.IsNoMatchError(err) {
			return nil // the upgrade brings the deleted CRD back, and until then Helm cannot read its release
		}
	}
	return c.release.DryRun(ctx, p.values)
}

// checkStaysConnected refuses values with which the other members would lose this cluster, or their policy store.
func checkStaysConnected(before, after release.Values) error {
	if was, now := before.Text("trustDomain"), after.Text("trustDomain"); now != was {
		return fmt.Errorf("the other members know this cluster under trustDomain=%s, and would refuse it under %s: leave and join again, or give --force", was, now)
	}
	if before.Bool("store.enabled") && !before.Bool("store.join") && !after.Bool("store.enabled") {
		return errors.New("store.enabled=false would stop the policy store that this cluster has founded: give --force if no member uses it any more")
	}
	return nil
}
