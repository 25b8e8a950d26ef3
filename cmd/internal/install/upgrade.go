package install

import (
	"context"
	"errors"
	"fmt"

	"github.com/Masterminds/semver/v3"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/federation/version"
)

// UpgradeOptions describe an upgrade to the embedded chart.
type UpgradeOptions struct {
	ChartOptions
	// Force allows a step back, a step over a release, and values that cut the cluster off from its federation.
	Force bool
}

// PlanUpgrade plans an upgrade to the embedded chart. It keeps the values that were set, except
// the image.tag and image.digests of another version, which would keep the old images running.
func (c *Cluster) PlanUpgrade(ctx context.Context, o UpgradeOptions) (*Plan, error) {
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
	if !o.Force {
		after := previous.Values.With(given)
		if err := refusal(checkStep(previous.Version, c.version), checkStaysConnected(previous.Values, after), c.checkLocation(ctx, previous.Values, after)); err != nil {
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
	p.keepCRDs = !p.all.Bool("hooks.crds") || older(c.version, previous.Version)
	return p, nil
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

func older(name, than string) bool {
	a, b := numbered(name), numbered(than)
	return a != nil && b != nil && a.LessThan(b)
}

// checkStep refuses versions that are not known to work together. Builds of untagged commits have
// no order, and pass.
func checkStep(installed, next string) error {
	from, to := numbered(installed), numbered(next)
	switch {
	case from == nil || to == nil:
		return nil
	case to.LessThan(from):
		return fmt.Errorf("version %s is installed, and this program is the older %s: use a newer causewayctl, or give --force to go back", installed, next)
	case to.Major() == from.Major() && to.Minor() > from.Minor()+1, to.Major() > from.Major()+1, to.Major() > from.Major() && to.Minor() > 0:
		return fmt.Errorf("going from %s to %s skips a release, and only consecutive releases work together: upgrade to each in turn, or give --force", installed, next)
	}
	return nil
}

// numbered returns the release that a version is or follows; nil if it names none.
func numbered(name string) *semver.Version {
	v, err := semver.StrictNewVersion(version.Semantic(name))
	if err != nil || v.Major()+v.Minor()+v.Patch() == 0 {
		return nil
	}
	return semver.New(v.Major(), v.Minor(), v.Patch(), "", "")
}
