package install

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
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
	from, changes, err := checkUpgrade(ctx, c, previous, given, o.Force)
	if err != nil {
		return nil, err
	}
	if err := changes.Refusal(o.AcceptChanges, "give --accept-changes"); err != nil && !o.DryRun {
		return nil, refusal(err)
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
	c.warnOfSoleVoter(ctx)
	p.Takes = c.upgradeTime(ctx, p.all)
	// Older CRDs would drop the fields of newer objects.
	p.keepCRDs = !p.all.Bool("hooks.crds") || from.NewerThan(c.version)
	return p, nil
}

// UpgradeChanges lists what an upgrade would change. It also works for an installation that is no Helm release.
func UpgradeChanges(ctx context.Context, c *Cluster, o UpgradeOptions) (upgrade.Changes, error) {
	given, err := o.values()
	if err != nil {
		return nil, err
	}
	previous, err := c.installed(ctx)
	if err != nil && !errors.Is(err, ErrUnmanaged) {
		return nil, err
	}
	_, changes, err := checkUpgrade(ctx, c, previous, given, o.Force)
	return changes, err
}

// checkUpgrade runs the check that the chart's hook runs too. previous is nil unless a Helm release is installed.
func checkUpgrade(ctx context.Context, c *Cluster, previous *release.Release, given release.Values, force bool) (upgrade.Installed, upgrade.Changes, error) {
	from, err := upgrade.ReadInstalled(ctx, c.kube, namespace)
	if err != nil {
		return from, nil, err
	}
	if err := upgrade.CheckStep(from, c.version); err != nil && !force {
		return from, nil, refusal(fmt.Errorf("%w, or give --force", err))
	}
	values, err := valuesAfter(ctx, c, previous, given)
	if err != nil {
		return from, nil, err
	}
	changes, err := upgrade.Find(ctx, c.kube, from, values)
	return from, changes, err
}

// valuesAfter returns the values that will hold after an upgrade. Without a Helm release, the gateways' arguments stand for them.
func valuesAfter(ctx context.Context, c *Cluster, previous *release.Release, given release.Values) (upgrade.Values, error) {
	var out upgrade.Values
	if previous == nil {
		out.Admin.LoopbackOnly = true // as in the kustomize bases
		var gateways appsv1.StatefulSet
		_, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: "causeway-gateway"}, &gateways)
		for _, container := range gateways.Spec.Template.Spec.Containers {
			out.Gateway.Args = append(out.Gateway.Args, container.Args...)
		}
		return out, err
	}
	all, err := previous.Pinned().With(given).WithDefaults()
	if err != nil {
		return out, err
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(all, &out); err != nil {
		return out, refusal(fmt.Errorf("reading the chart values: %w", err))
	}
	return out, nil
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
