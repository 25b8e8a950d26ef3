package storegrow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// site is a Cluster with what it has installed.
type site struct {
	Cluster
	name      federation.ClusterName
	installed release.Release
	values    release.Values // with the chart's defaults left out
	config    builtinstore.Config
	status    builtinstore.Status
}

func inspect(ctx context.Context, c Cluster) (*site, error) {
	installed, err := c.Release.Current(ctx)
	if errors.Is(err, release.ErrNotInstalled) {
		return nil, fmt.Errorf("%w: join it to the federation first, or set the chart's store values with the tool that installed it", err)
	}
	if err != nil {
		return nil, err
	}
	s := &site{Cluster: c, installed: installed, values: installed.Values, name: federation.ClusterName(installed.Values.Text("cluster.name"))}
	if s.config, err = builtinstore.ReadConfig(ctx, c.Kube, release.Namespace); err != nil {
		return nil, err
	}
	if s.status, err = builtinstore.ReadStatus(ctx, c.Kube, release.Namespace); err != nil {
		return nil, err
	}
	if s.status.CA == "" {
		return nil, errors.New("this cluster does not use a built-in policy store: wait until it has joined, or grow a store of your own with `causewayctl store add-member`")
	}
	return s, nil
}

func (s *site) region() string { return s.values.Text("cluster.region") }

func (s *site) storageClass(o Options) string {
	return cmp.Or(o.StorageClasses[s.Context], s.values.Text("store.storageClass"))
}

// check returns all faults. The author is the first site.
func check(ctx context.Context, sites []*site, o Options) (faults []error) {
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	author := sites[0]
	if err := author.canHost(ctx, author, o); err != nil {
		fault("context %s: %w", author.Context, err)
	}
	for i, s := range sites[1:] {
		for _, earlier := range sites[:i+1] {
			switch {
			case s.name == earlier.name:
				fault("contexts %s and %s are both cluster %s: name three different clusters", earlier.Context, s.Context, s.name)
			case s.region() == earlier.region() && !o.Force:
				fault("%s and %s are both in region %s, whose loss would stop the store: name a cluster in another region, or give --force", earlier.name, s.name, s.region())
			}
		}
		if err := s.canHost(ctx, author, o); err != nil {
			fault("context %s: %w", s.Context, err)
		}
	}
	for _, m := range author.status.Voters() {
		if !slices.ContainsFunc(sites, func(s *site) bool { return s.name == m.Cluster }) {
			fault("the store has a member in %s already: name that cluster too, or first run `causewayctl store remove-member %s --context %s`", m.Cluster, m.Cluster, author.Context)
		}
	}
	for name := range o.StorageClasses {
		if !slices.ContainsFunc(sites, func(s *site) bool { return s.Context == name }) {
			fault("--storage-class names the context %q: want %s, %s or %s", name, sites[0].Context, sites[1].Context, sites[2].Context)
		}
	}
	return faults
}

func (s *site) canHost(ctx context.Context, author *site, o Options) error {
	switch {
	case s.status.CA != author.status.CA:
		return fmt.Errorf("cluster %s uses another policy store than %s: name a member of the same federation", s.name, author.name)
	case s.values.Text("gateway.expose.type") == "Outbound":
		return fmt.Errorf("cluster %s only dials out, and other clusters must reach a member: name another cluster", s.name)
	case s.config.Role == builtinstore.Joiner && s.storageClass(o) != s.values.Text("store.storageClass"):
		return fmt.Errorf("the member in %s has its volume claim already, whose class cannot change: leave out --storage-class", s.name)
	case s.config.Role != "":
		return nil
	}
	values, err := s.values.WithDefaults()
	if err != nil {
		return err
	}
	return install.CheckStorage(ctx, s.Kube, s.storageClass(o), values.Text("store.size"))
}

// checkOwners returns what the HelmReleases of Flux lack, for all sites at once: a new member is ready
// only when the founder names it.
func checkOwners(sites []*site, now explain.Authority, o Options) (faults []error) {
	for _, s := range sites {
		v := s.memberValues(o)
		if s.config.Role == builtinstore.Founder {
			v = s.founderValues(sites)
			// The founder's list must not shrink before the charter has its names; Change asks for that afterwards.
			if slices.ContainsFunc(s.fixedAuthors(), func(name any) bool { return !slices.Contains(now.Charter.Authors, fmt.Sprint(name)) }) {
				delete(v, "authority")
			}
		}
		if err := s.installed.CheckChange(s.installed.Version, v); err != nil {
			faults = append(faults, fmt.Errorf("context %s: %w", s.Context, err))
		}
	}
	return faults
}
