package federation

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// statusWriter fills in a MeshFederation's status. The Controller patches it afterwards.
type statusWriter struct {
	engine        Engine
	now           func() time.Time
	dnsResult     func() *metav1.Condition // see WithDNS
	membersResult func() *metav1.Condition // see WithMembers
	crds          crdsReporter

	// reasons are those of the verdicts in status.members.
	reasons map[federation.ClusterName]string
	// revised is when status.storeRevision was last set.
	revised time.Time
}

// update sets the whole status, and reports whether Ready is true. It also publishes spec.defaults and
// spec.exporters, whose conditions report the result.
func (w *statusWriter) update(ctx context.Context, f *api.MeshFederation, config configuration) bool {
	view := w.engine.View()
	gateways := config.addresses.Status(view)
	f.Status.ObservedGeneration, f.Status.Gateways = f.Generation, gateways.Gateways
	f.Status.Admitted = config.membership.Admitted()
	f.Status.Reference = config.membership.Reference(f.Status.Reference, view, config.settings)

	config.identityReady.Write(f, api.ConditionIdentityReady)
	cmp.Or(config.storeReady, credentials.StoreReady(view)).Write(f, api.ConditionPolicyStoreReady)
	if joined, applies := config.membership.Joined(view); applies {
		joined.Write(f, api.ConditionJoined)
	} else {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionJoined)
	}
	registeredFinding(view).Write(f, api.ConditionRegistered)
	gossipFinding(view).Write(f, api.ConditionGossipReady)
	gateways.Ready.Write(f, api.ConditionGatewaysReady)
	gateways.Reachable.Write(f, api.ConditionGatewaysReachable)
	w.expiry(f)
	w.dns(f)
	w.crds.write(ctx, f, w.now())
	w.members(f, view)
	safeToUninstall(f, view, config.store)
	w.storeProven(f, view.Store)
	syncDefaults(ctx, w.engine, f, view)
	if e, ok := w.engine.(exportRulesEngine); ok {
		syncExporters(ctx, e, f, view)
	}
	if safe, applies := config.membership.SafeToRebuild(f, view, config.settings); applies {
		safe.Write(f, api.ConditionSafeToRebuild)
	} else {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionSafeToRebuild)
	}

	ready := summary(f)
	if unready := w.declared(f, view); ready.OK {
		ready = cmp.Or(unready, ready)
	}
	// An ignored bundle may explain why no peer answers. By itself it is no fault: it may be a root that a rotation has retired.
	// Without an identity, this cluster's own roots are unknown.
	if why := settings.IgnoredBundle(f, &config.settings); why != "" && !ready.OK && config.identityReady.OK {
		ready.Message += "; " + why
	}
	if config.refused != nil {
		ready = finding.False(api.ReasonInvalidSpec, config.refused.Error()+"; the previous settings stay in force")
	}
	ready.Write(f, api.ConditionReady)
	return ready.OK
}

// certificateSource is the part of federation/engine that names the certificates in use.
type certificateSource interface {
	Certificates() explain.Certificates
}

// expiry writes the condition CertificatesFresh. It is no part of Ready: all still works.
func (w *statusWriter) expiry(f *api.MeshFederation) {
	if source, ok := w.engine.(certificateSource); ok {
		credentials.Fresh(rotation.Inventory(source.Certificates()), w.now()).Write(f, api.ConditionCertificatesFresh)
	}
}

// dns writes the condition DNSReady. It is no part of Ready, for which `causewayctl init` waits before it forwards the zone.
func (w *statusWriter) dns(f *api.MeshFederation) {
	if w.dnsResult == nil {
		return
	}
	switch result := w.dnsResult(); {
	case result == nil: // the last leader's result stays
	case result.Status == "":
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionDNSReady)
	default:
		finding.Of(result).Write(f, api.ConditionDNSReady)
	}
}

// declared writes the condition MembersAccepted. It returns what that means for Ready, which is nothing for an old manifest.
func (w *statusWriter) declared(f *api.MeshFederation, v *reconcile.View) (unready finding.Finding) {
	if !settings.DeclaresMembers(f) || w.membersResult == nil {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionMembersAccepted)
		return finding.Finding{}
	}
	found := finding.Pending("waits for the policy store")
	// The last leader's result stays until there is a new one.
	if r := cmp.Or(w.membersResult(), meta.FindStatusCondition(f.Status.Conditions, api.ConditionMembersAccepted)); r != nil && r.ObservedGeneration == f.Generation {
		found = finding.Of(r)
	}
	found.Write(f, api.ConditionMembersAccepted)
	if found.OK || found.Reason == api.ReasonOutdated || v.NoAuthor {
		return finding.Finding{}
	}
	found.Message = api.ConditionMembersAccepted + ": " + found.Message
	return found
}

func registeredFinding(v *reconcile.View) finding.Finding {
	switch {
	case v.SelfRemoved():
		return finding.Removed(v)
	case v.NameConflict != "":
		return finding.False(api.ReasonNameConflict, v.NameConflict)
	case v.Registration != "":
		return finding.Pending("registering: " + v.Registration)
	}
	for _, m := range v.Members {
		if m.Self {
			return finding.True(api.ReasonRegistered, "the federation knows this cluster as "+string(m.Name))
		}
	}
	return finding.Pending("waits for the policy store to take the registration")
}

func gossipFinding(v *reconcile.View) finding.Finding {
	others := len(v.Members) - 1
	switch {
	case !v.Gossip.Running:
		reason := v.Gossip.Reason
		if reason == "" {
			reason = api.ReasonNotRunning
		}
		return finding.False(reason, v.Gossip.Message)
	case v.Gossip.Alive > 0:
		return finding.True(api.ReasonJoined, "other members answer")
	case others <= 0:
		return finding.True(api.ReasonAlone, "no other member is registered yet")
	}
	return finding.False(api.ReasonNoPeerAlive, fmt.Sprintf("none of %d other members answers", others))
}

// summary is Ready: the first condition that is not true speaks for all.
func summary(f *api.MeshFederation) finding.Finding {
	for _, kind := range []string{
		api.ConditionIdentityReady, api.ConditionJoined, api.ConditionPolicyStoreReady, api.ConditionRegistered, api.ConditionGatewaysReady, api.ConditionGossipReady,
		api.ConditionCRDsInstalled,
	} {
		one := meta.FindStatusCondition(f.Status.Conditions, kind)
		if one == nil || kind == api.ConditionJoined && one.Status == metav1.ConditionUnknown {
			continue // Joined waits for one of the others, which says why
		}
		if one.Status != metav1.ConditionTrue {
			return finding.Finding{Pending: one.Status == metav1.ConditionUnknown, Reason: one.Reason, Message: kind + ": " + one.Message}
		}
	}
	return finding.True(api.ReasonReady, "this cluster takes part fully")
}

const (
	maxMembers = 256
	// sinceSlack and proofSlack are how far a kept time may be off before it is
	// written anew: status is not patched for the passing of time.
	sinceSlack = 3 * time.Second
	proofSlack = 30 * time.Second
	lostSlack  = 2 * time.Second
	// revisionSlack is how long status.storeRevision is kept. Each write of the status starts a round, so
	// following every revision would go on for as long as anybody writes to the store.
	revisionSlack = 5 * time.Second
)

func (w *statusWriter) storeRevision(f *api.MeshFederation, s reconcile.StoreStatus) {
	if f.Status.StoreRevision == 0 || w.now().Sub(w.revised).Abs() >= revisionSlack {
		f.Status.StoreRevision, w.revised = int64(s.Revision), w.now()
	}
}

// storeProven writes how old our knowledge of the policy store is.
func (w *statusWriter) storeProven(f *api.MeshFederation, s reconcile.StoreStatus) {
	switch {
	case s.Connected:
		f.Status.StoreProven = moment(f.Status.StoreProven, w.now().Add(-s.Age), proofSlack)
	case s.Age > 0:
		f.Status.StoreProven = moment(f.Status.StoreProven, w.now().Add(-s.Age), lostSlack)
	}
}

// members writes the verdicts, keeping what has not changed materially.
func (w *statusWriter) members(f *api.MeshFederation, v *reconcile.View) {
	old := map[string]api.MemberStatus{}
	for _, m := range f.Status.Members {
		old[m.Name] = m
	}
	if v.StoreSynced || len(v.Members) > 0 { // or what was kept of them
		f.Status.MemberCount, f.Status.Members = int32(len(v.Members)), nil
		w.storeRevision(f, v.Store)
	}
	now, reasons := w.now(), map[federation.ClusterName]string{}
	for i, m := range v.Members {
		if i == maxMembers {
			break
		}
		was := old[string(m.Name)]
		one := api.MemberStatus{
			Name: string(m.Name), Region: string(m.Region), Zone: string(m.Zone), Self: m.Self,
			Verdict: string(m.Verdict.Kind), Cause: finding.Truncate(m.Verdict.Cause), Gateways: int32(len(m.Gateways)),
			RTT: rtt(was.RTT, m.Verdict.RTT), Jurisdiction: string(v.Locations[m.Name].Jurisdiction),
		}
		if !m.Self {
			one.Since = moment(was.Since, now.Add(-m.Verdict.Age), sinceSlack)
			one.LastProof = was.LastProof // who is Unknown may have proved nothing since, or ever
			if m.Verdict.Proved() {
				one.LastProof = moment(was.LastProof, now.Add(-m.Verdict.ProofAge), proofSlack)
			}
			if one.Verdict == was.Verdict && w.reasons[m.Name] == m.Verdict.Reason {
				one.Cause = was.Cause // its wording holds ages; verdict and reason are what counts
			}
			reasons[m.Name] = m.Verdict.Reason
		}
		f.Status.Members = append(f.Status.Members, one)
	}
	w.reasons = reasons
}

func moment(was *metav1.Time, is time.Time, slack time.Duration) *metav1.Time {
	if was != nil && is.Sub(was.Time).Abs() <= slack {
		return was
	}
	t := metav1.NewTime(is.Truncate(time.Second))
	return &t
}

// rtt keeps the shown value until the measured one is more than a fifth off.
func rtt(was string, is time.Duration) string {
	if is == 0 {
		return ""
	}
	if shown, err := time.ParseDuration(was); err == nil && (shown-is).Abs() < shown/5+time.Millisecond {
		return was
	}
	return is.Round(time.Millisecond).String()
}
