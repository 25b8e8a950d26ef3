package fence

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Place gives a policy what its spec does not say: whether its pause halts an open promotion, and which of the
// clusters that have had the active one's name is meant.
func (w *World) Place(p *federation.Policy) {
	if !p.Active.IsSet() {
		return
	}
	var own *federation.Policy
	if at := slices.IndexFunc(w.Policies, func(o *federation.Policy) bool { return o.ID == p.ID }); at >= 0 {
		own = w.Policies[at]
	}
	var earlier []*federation.Policy // of the same promotion, those that bind first
	for _, service := range p.Targets {
		earlier = append(earlier, w.binding(service))
	}
	earlier = slices.DeleteFunc(append(earlier, own), func(o *federation.Policy) bool {
		return o == nil || o.Active.Cluster != p.Active.Cluster || o.Active.Promotion != p.Active.Promotion
	})

	// Only an edit of a copy that is open halts. In any other copy, a pause is a manifest from before the opening.
	if slices.Contains(earlier, own) {
		p.Active.Halted = !own.Active.Paused || own.Active.Halted
	} else {
		p.Active.Halted = slices.ContainsFunc(earlier, func(o *federation.Policy) bool { return o.Active.Halted })
	}
	p.Active.Halted = p.Active.Halted && p.Active.Paused

	p.Active.Unnumbered = slices.Contains(earlier, own) && own.Active.Unnumbered && !p.Active.Halted
	p.ActiveInstance = w.Members[p.Active.Cluster].InstanceID
	if at := slices.IndexFunc(earlier, func(o *federation.Policy) bool { return o.ActiveInstance != "" }); at >= 0 {
		p.ActiveInstance = earlier[at].ActiveInstance
	}
}

// Reverts says whether p would take back the promotion that old has made for one of its targets.
func Reverts(p, old *federation.Policy) bool {
	return compete(p, old) && behind(p.Active, old.Active)
}

// compete says whether two policies name an active cluster for the same service.
func compete(p, o *federation.Policy) bool {
	return p.Active.IsSet() && slices.ContainsFunc(p.Targets, func(s federation.ServiceName) bool { return fences(o, s) })
}

// LatestFirst sorts policies by their promotions.
func LatestFirst(a, b *federation.Policy) int {
	switch {
	case a.Active.Supersedes(b.Active):
		return -1
	case b.Active.Supersedes(a.Active):
		return 1
	}
	return 0
}

func behind(a, inForce federation.Active) bool {
	return inForce.Supersedes(a) || a.Promotion == inForce.Promotion && a.Cluster != inForce.Cluster
}

// Stale says why a policy's active cluster is older than the promotion in force; "" if it is not.
func (w *World) Stale(p *federation.Policy) string {
	for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
		service := p.Targets[i]
		was, stated := w.binding(service), Stated(w.Exports[service])
		if was != nil && was.Active.Promotion >= stated && behind(p.Active, was.Active) {
			return stale(p.Active, service, was.Active)
		}
		if p.Active.Promotion < stated {
			return fmt.Sprintf("the exporters of %s have read promotion %d, which no policy has any more: find out which cluster has the data, and name it with promotion: %d",
				service, stated, stated+1)
		}
	}
	return ""
}

func stale(a federation.Active, service federation.ServiceName, inForce federation.Active) string {
	fault := fmt.Sprintf("this spec has the older promotion %d", a.Promotion)
	switch {
	case a.Promotion == inForce.Promotion && a.Cluster != inForce.Cluster:
		fault = fmt.Sprintf("this spec gives the same number to %s", a.Cluster)
	case a.Promotion == inForce.Promotion && inForce.Halted:
		fault = "it was paused after it had opened"
	case a.Promotion == inForce.Promotion:
		fault = "this spec is from before it opened"
	}
	paused := ""
	if inForce.Paused {
		paused = ", paused: true"
	}
	return fmt.Sprintf("promotion %d of %s to %s is in force, and %s: put `active: {cluster: %[3]s, promotion: %[1]d%[5]s}` into the manifest, or give a new promotion the number %[6]d",
		inForce.Promotion, service, inForce.Cluster, fault, paused, inForce.Promotion+1)
}
