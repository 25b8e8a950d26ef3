package clusterremove

import (
	"fmt"
	"slices"
	"strings"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// state is what is known of a removal. Its methods do no I/O.
type state struct {
	explain.Removal
	spec api.MeshFederationSpec // the author's
	// dependents are those from before the removal, which ends their admissions.
	dependents []string
	drop       engine.Drop
	// inherited says that it had policies, which stay in force.
	inherited bool
	// dropsLate says that --drop was given for a cluster that had been removed before.
	dropsLate bool
	// storeMember says that the cluster runs a member of the built-in store, hadStoreMember that it did at first.
	builtIn, storeMember, hadStoreMember bool
	// present is when each member was last seen to reach the store.
	present map[string]time.Time
}

func (s state) annotation() string { return api.AnnotationRemovePrefix + s.Cluster }

// advance takes a newer report. When the store loses a member, every operator connects anew and is away for a moment.
// So a member that has applied the removal keeps it, and one that has just been there is still pending.
func (s *state) advance(next explain.Removal, now time.Time) {
	applied := s.names([]explain.RemovalState{explain.RemovalApplied})
	s.Removal = next
	for i, m := range s.Members {
		switch {
		case m.State != explain.RemovalAway:
			s.present[m.Name] = now
		case slices.Contains(applied, m.Name):
			s.Members[i].State = explain.RemovalApplied
		case s.Removed != nil && now.Sub(s.present[m.Name]) < amend.ReconnectWait:
			s.Members[i].State = explain.RemovalPending
		}
	}
}

// names are the members in one of the states, or all of them for nil.
func (s state) names(in []explain.RemovalState) (out []string) {
	for _, m := range s.Members {
		if in == nil || slices.Contains(in, m.State) {
			out = append(out, m.Name)
		}
	}
	return out
}

func (s state) in(state explain.RemovalState) string {
	return strings.Join(s.names([]explain.RemovalState{state}), ", ")
}

func (s state) consequences() []string {
	out := []string{
		"every member closes its connections with it, and drops its exports, drains and drills",
		"this cannot be undone, and the name " + s.Cluster + " cannot be used again",
	}
	fate := "stays in force"
	if s.drop.Policies {
		fate = "ENDS"
	}
	for _, v := range s.Values {
		out = append(out, fmt.Sprintf("%s of %s %s: %s", v.Title(), v.Origin, fate, v.Says))
	}
	if len(s.Admitted) > 0 && !s.drop.Admissions {
		out = append(out, "the clusters that it has admitted stay members: "+strings.Join(s.Admitted, ", "))
	}
	if len(s.dependents) > 0 {
		out = append(out, "the admissions of "+strings.Join(s.dependents, ", ")+" rest on it, and end too")
	}
	if s.storeMember {
		out = append(out, "the built-in policy store loses its member there")
	}
	return out
}

// progress are the steps that are done, and what hinders the first.
func (s state) progress() (out []string) {
	if s.Removed == nil {
		if s.Failure != "" {
			out = append(out, "not published yet: "+s.Failure)
		}
		return out
	}
	out = append(out, fmt.Sprintf("%s is removed: signed by %s at %s", s.Cluster, s.Removed.Author, s.Removed.Time.Format(time.RFC3339)))
	if !s.Current {
		return out
	}
	for _, name := range s.names([]explain.RemovalState{explain.RemovalApplied}) {
		out = append(out, name+" has applied the removal")
	}
	if s.builtIn && !s.Enrolled {
		out = append(out, "the policy store has no user "+s.Cluster)
	}
	if s.hadStoreMember && !s.storeMember {
		out = append(out, "the policy store has no member in "+s.Cluster)
	}
	return out
}

// awaited is what the command still waits for.
func (s state) awaited() (out []string) {
	if s.Removed == nil || !s.Current {
		return []string{"the policy store"}
	}
	out = s.names([]explain.RemovalState{explain.RemovalPending})
	if s.builtIn && (s.Enrolled || s.storeMember) {
		out = append(out, "an author's operator, which takes the cluster out of the policy store")
	}
	return out
}

// failure is the error of a removal that a live member does not follow.
func (s state) failure() error {
	if names := s.in(explain.RemovalIgnored); names != "" {
		return fmt.Errorf("the removal is not in force in %s", names)
	}
	return nil
}

// todo is what a person has to do before the cluster is out everywhere.
func (s state) todo() (out []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	var endpoints []string
	for _, e := range s.spec.PolicyStore.Endpoints {
		endpoints = append(endpoints, string(e))
	}
	removeUser := fmt.Sprintf("causewayctl store remove-cluster %s --federation %s --yes", s.Cluster, s.spec.Federation)
	add(!s.builtIn, "Its user can still read your policy store. With the store's root certificate, run\n      %s --endpoints %s\n"+
		"    If the store is a stock etcd, then restart its members one by one: it does not end a deleted user's watches.", removeUser, strings.Join(endpoints, ","))
	add(s.builtIn && s.storeMember, "It still runs a member of the policy store. With an author's --context, run\n      causewayctl store remove-member %s", s.Cluster)
	add(s.builtIn && s.Enrolled, "Its user can still read the policy store. With an author's --context, run\n      %s", removeUser)
	add(s.hadStoreMember, "The policy store has one member fewer: replace it with `causewayctl store grow`.")
	add(s.dropsLate, "It was removed earlier, so --drop has changed nothing. See `causewayctl policy list` and `causewayctl status` for what\n"+
		"    remains, and use `causewayctl policy delete` and `causewayctl cluster remove` for each.")
	add(s.Failure != "", "It is removed, but %s. End them with `causewayctl policy delete`.", s.Failure)
	add(s.inherited, "Its policies stay in force, and cannot be changed: see `causewayctl policy list`, and adopt or delete each.")
	add(s.in(explain.RemovalIgnored) != "", "In %s, %s is no author or its CA is not trusted. Correct spec.authority.authors or spec.trustBundles there.",
		s.in(explain.RemovalIgnored), s.Removed.Author)
	add(s.in(explain.RemovalAway) != "", "The operator of %s does not reach the policy store. Its gateways accept %s until it does.", s.in(explain.RemovalAway), s.Cluster)
	add(len(s.dependents) > 0, "The admissions of %s have ended. Remove those clusters too, or let them leave and join again.", strings.Join(s.dependents, ", "))
	own := s.TrustDomain == string(federation.ClusterTrustDomain(s.spec.Federation, federation.ClusterName(s.Cluster)))
	add(len(s.SharesDomainWith) > 0, "Its CA can still sign for %s, which share the trust domain %s, unless it is bound to its cluster. If it\n"+
		"    is not, and was compromised, replace that domain's root: docs/reference/trust.md#a-shared-trust-domain", strings.Join(s.SharesDomainWith, ", "), s.TrustDomain)
	add(len(s.SharesDomainWith) == 0 && !own && s.TrustDomain != "", "Its CA can still sign other names in the trust domain %s. Delete that domain from spec.trustBundles of every member.", s.TrustDomain)
	return out
}
