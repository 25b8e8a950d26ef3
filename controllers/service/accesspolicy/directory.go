package accesspolicy

import (
	"maps"
	"slices"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxListed bounds the names in one list of a message.
const maxListed = 10

// names are clusters and regions.
type names struct{ clusters, regions map[string]bool }

func newNames() names { return names{clusters: map[string]bool{}, regions: map[string]bool{}} }

// namesIn are those that the rules of a spec use; a nil spec has none.
func namesIn(spec *api.AccessPolicySpec) names {
	n := newNames()
	if spec == nil {
		return n
	}
	for _, rule := range spec.Allow {
		for _, cluster := range rule.Clusters {
			n.clusters[cluster] = true
		}
		for _, region := range rule.Regions {
			n.regions[string(region)] = true
		}
	}
	delete(n.clusters, string(access.EveryCluster))
	return n
}

func (n names) without(o names) names {
	out := names{clusters: maps.Clone(n.clusters), regions: maps.Clone(n.regions)}
	maps.DeleteFunc(out.clusters, func(name string, _ bool) bool { return o.clusters[name] })
	maps.DeleteFunc(out.regions, func(name string, _ bool) bool { return o.regions[name] })
	return out
}

// directory has the names that a policy may use: the members, the clusters that have been admitted or
// given a location, and the regions of those locations.
type directory struct {
	names
	// complete is false while the members are unknown.
	complete bool
}

func newDirectory(view *reconcile.View) directory {
	d := directory{names: newNames(), complete: view.Configured && (view.StoreSynced || len(view.Members) > 0)}
	if view.Configured {
		d.clusters[string(view.Self)] = true
	}
	for _, m := range view.Members {
		d.clusters[string(m.Name)] = true
	}
	for cluster, at := range view.Locations {
		d.clusters[string(cluster)], d.regions[string(at.Region)] = true, true
	}
	return d
}

// check returns a reason and a message if any of the names is unknown.
func (d directory) check(n names) (reason, message string) {
	unknown := n.without(d.names)
	var causes []string
	if len(unknown.regions) > 0 {
		reason = api.ReasonUnknownRegion
		causes = append(causes, "no admission and no entry of spec.authority.locations places a cluster in the region "+
			listed(slices.Sorted(maps.Keys(unknown.regions)))+" (known: "+listed(slices.Sorted(maps.Keys(d.regions)))+")")
	}
	if len(unknown.clusters) > 0 {
		reason = api.ReasonUnknownCluster
		causes = slices.Insert(causes, 0, "the federation has no cluster "+
			listed(slices.Sorted(maps.Keys(unknown.clusters)))+" (known: "+listed(slices.Sorted(maps.Keys(d.clusters)))+")")
	}
	return reason, strings.Join(causes, "; ")
}

func listed(items []string) string {
	switch {
	case len(items) == 0:
		return "none"
	case len(items) > maxListed:
		return strings.Join(items[:maxListed], ", ") + " and more"
	}
	return strings.Join(items, ", ")
}
