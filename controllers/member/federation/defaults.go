package federation

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// syncDefaults brings spec.defaults and the policy store together, and says in DefaultsAccepted
// what became of them. They move no traffic away from this cluster's membership: Ready does
// not depend on them.
func syncDefaults(ctx context.Context, e Engine, f *api.MeshFederation, view *reconcile.View) {
	all := stated(view)
	have := published(view, all)
	if f.Spec.Defaults == nil {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionDefaultsAccepted)
		if id := federation.DefaultsOf(view.Self); (have != nil || view.Revoked[id] != "") && view.StoreSynced {
			_ = e.RemovePolicy(ctx, id) // the next look tries again
		}
		return
	}
	publishDefaults(ctx, e, f, view, all, have).Write(f, api.ConditionDefaultsAccepted)
}

func publishDefaults(ctx context.Context, e Engine, f *api.MeshFederation, view *reconcile.View, all []*federation.Policy, have *federation.Policy) finding.Finding {
	want := federation.Policy{ID: federation.DefaultsOf(view.Self), Observed: f.Generation}
	want.Generation, want.Scope = f.Generation, federation.ScopeFederation
	var err error
	want.Rules, err = rule.Of(*f.Spec.Defaults)
	switch {
	case view.Self == "" || !view.StoreSynced || view.NameConflict != "":
		// Only this reason keeps the residency rule of deleted defaults from binding this cluster's gateways again.
		if was := meta.FindStatusCondition(f.Status.Conditions, api.ConditionDefaultsAccepted); was != nil && was.Reason == api.ReasonSuperseded {
			return finding.Of(was)
		}
		return finding.Pending("waits for the policy store")
	case view.NoAuthor && err == nil && len(all) > 0 && all[0].Same(want.PolicyVersion):
		return finding.True(api.ReasonCopy, fmt.Sprintf("they equal those of cluster %s, which are in force", all[0].ID.Origin))
	case view.NoAuthor:
		return finding.False(api.ReasonForbidden, view.NotAnAuthor()+", and these defaults are not those in force: state them in an author")
	case view.Revoked[want.ID] != "":
		return supersededFinding(view.Revoked[want.ID], "spec.defaults")
	case err != nil:
		return finding.False(api.ReasonInvalidSpec, "spec.defaults: "+err.Error())
	}
	reason, unknown := rule.UnknownInOrder(view, &want.Rules)
	if before := cmp.Or(have, &federation.Policy{}); want.OrderWaits(&before.Rules, view.Registered()) {
		if want.Take(federation.SettingOrder, &before.Rules); want.Identical(before.Rules) {
			return finding.False(reason, "spec.defaults: "+unknown)
		}
	}
	if have == nil || !have.Same(want.PolicyVersion) {
		got, err := e.SetPolicy(ctx, want)
		if errors.Is(err, engine.ErrPaced) {
			return finding.False(api.ReasonPending, "spec.defaults: "+err.Error())
		}
		if errors.Is(err, policystore.ErrForbidden) {
			return finding.False(api.ReasonForbidden, "the policy store does not let this cluster write policies: "+err.Error())
		}
		if err != nil {
			return finding.False(api.ReasonStoreUnreachable, "writing to the policy store failed and is retried: "+err.Error())
		}
		have = &got
	}
	if unknown != "" { // the other settings are published
		return finding.False(reason, "spec.defaults: "+unknown)
	}
	if winner := standing.Among(all, nil, have).Winner; winner != nil {
		return finding.False(api.ReasonConflict, fmt.Sprintf(
			"cluster %s stated other defaults first, and those apply: state the same, or remove one of the two; residency rules apply from both", winner.ID.Origin))
	}
	message := "in force in every member, for each setting that no RoutingPolicy of a service sets"
	if unplaced := want.Residency.UnknownPlaces(view.Locations, view.Registered()); unplaced != "" {
		message += "; WARNING: " + unplaced
	}
	for _, text := range routing.Ineffective(&want, view.Registered(), nil) {
		message += "; WARNING: " + text
	}
	return finding.True(api.ReasonAccepted, message)
}

// published are this cluster's defaults as the store has them; nil is none.
func published(view *reconcile.View, all []*federation.Policy) *federation.Policy {
	for _, p := range all {
		if p.ID.Origin == view.Self && p.Heir == "" && view.NameConflict == "" {
			return p
		}
	}
	return nil
}

// stated are all members' defaults, by order.
func stated(view *reconcile.View) []*federation.Policy {
	var out []*federation.Policy
	for _, p := range view.Policies {
		if p.ID == federation.DefaultsOf(p.ID.Origin) {
			out = append(out, &p.Policy)
		}
	}
	return out
}

func supersededFinding(by federation.ClusterName, field string) finding.Finding {
	return finding.False(api.ReasonSuperseded, fmt.Sprintf("cluster %s has deleted %s of this cluster from the federation: remove the field, and set it again to publish it anew", by, field))
}
