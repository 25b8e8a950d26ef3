package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

const (
	// RetryDeclared is the pause after every author was tried. It is short, because an author's manifest may change at any time.
	RetryDeclared = 3 * time.Second
	// maxRepeats is how often in a row an author that is at work on an admission is asked.
	maxRepeats = 8
)

// application tracks the attempts to join with one declared secret, for one generation of the spec.
type application struct {
	secretID   string
	generation int64
	// turn counts the addresses that were tried, and repeats the attempts at the present one.
	turn, repeats int
	next          time.Time
	// outcomes are the last of each address.
	outcomes []finding.Finding
}

// joinBySecret presents a declared secret to the authors in spec.reference, one attempt at a time.
func (d *Driver) joinBySecret(ctx context.Context, f *api.MeshFederation, s *engine.Settings, text []byte) (finding.Finding, error) {
	secret, err := jointoken.ParseSecret(string(text))
	if err != nil {
		return finding.False(api.ReasonSecretInvalid, fmt.Sprintf("key %s of Secret %s: %v", api.JoinSecretKey, d.joinSecret(f), err)), nil
	}
	id := federation.ShortHash(string(secret))
	// An admission lapses if its cluster does not register. Only then is the same secret presented again.
	if m := d.admission; m != nil && (m.Token == id && f.Status.MemberCount > 0 || !expelled(d.View())) {
		return finding.Finding{}, nil
	}
	inviters, fault := invitersOf(f)
	if fault.Reason != "" || s.CertPEM == nil {
		return cmp.Or(fault, awaitsIdentity()), nil
	}
	a := &d.application
	if a.secretID != id || a.generation != f.Generation {
		*a = application{secretID: id, generation: f.Generation, outcomes: make([]finding.Finding, len(inviters))}
	}
	if d.Now().Before(a.next) {
		return a.outcome(), nil
	}
	if stray, err := builtinstore.HasOwnCA(ctx, d.Reader, d.Namespace); stray || err != nil {
		return alreadyFounded(f), err // cert-manager would overwrite the keys that the authors issue
	}
	t := jointoken.Token{ID: id, Secret: secret, Federation: f.Spec.Federation, Inviter: inviters[a.turn%len(inviters)], ExternalStore: len(f.Spec.PolicyStore.Endpoints) > 0}
	n, kept, err := d.newcomer(ctx, f, s, t)
	if err != nil {
		return finding.Finding{}, err
	}
	welcome, err := join.Redeem(ctx, t, t.Inviter.Addresses[0], n)
	if errors.Is(err, join.ErrNotTheInviter) {
		if t.Inviter.Bundle, err = join.CurrentRoots(ctx, t, t.Inviter.Addresses[0], n); err == nil {
			welcome, err = join.Redeem(ctx, t, t.Inviter.Addresses[0], n)
		}
	}
	if err != nil {
		a.failed(t, err, d.Now())
		return a.outcome(), nil
	}
	a.next, a.outcomes = d.Now().Add(retryRefused), slices.Repeat([]finding.Finding{finding.Pending("an author has accepted the secret")}, len(inviters))
	return finding.Finding{}, d.saveAdmission(ctx, f, kept, admission{Token: id, Inviter: t.Inviter.Cluster, Welcome: welcome})
}

// expelled reports whether the policy store has shown that a cluster's admission has ended.
func expelled(v *reconcile.View) bool {
	_, admitted := v.Admissions[v.Self]
	return v.StoreSynced && !admitted || credentials.StoreReady(v).Reason == api.ReasonUntrusted
}

// invitersOf returns one inviter for each address of another cluster in spec.reference.
func invitersOf(f *api.MeshFederation) (inviters []jointoken.Inviter, fault finding.Finding) {
	const remedy = "copy status.reference of a member again"
	for _, author := range f.Spec.Reference.Authors {
		name := federation.ClusterName(author.Cluster)
		domain := federation.ClusterTrustDomain(f.Spec.Federation, name)
		if err := identity.CheckBundle(domain, []byte(author.Roots)); err != nil {
			return nil, finding.False(api.ReasonWrongReference, fmt.Sprintf("the roots of %s in spec.reference cannot be read (%s): %s", name, finding.Truncate(err.Error()), remedy))
		}
		for _, address := range author.Addresses {
			if string(name) != f.Spec.Cluster.Name {
				inviters = append(inviters, jointoken.Inviter{Cluster: name, TrustDomain: domain, Addresses: []string{settings.WithPort(address, 0)}, Bundle: author.Roots})
			}
		}
	}
	if len(inviters) == 0 {
		fault = finding.False(api.ReasonWrongReference, "spec.reference names only an earlier cluster of this name: "+remedy+". If no other author is left, run `causewayctl init --restore`")
	}
	return inviters, fault
}

// failed notes an attempt's outcome, and schedules the next attempt.
func (a *application) failed(t jointoken.Token, err error, now time.Time) {
	author, address := t.Inviter.Cluster, t.Inviter.Addresses[0]
	refusal, answered := errors.AsType[*join.RefusalError](err)
	reason, message := api.ReasonInviterUnreachable, ""
	switch {
	case answered && (api.JoinRefused(string(refusal.Reason)) || refusal.Reason == join.NotDeclared):
		reason, message = string(refusal.Reason), fmt.Sprintf("cluster %s refuses the secret: %s", author, finding.Truncate(refusal.Message))
	case answered:
		message = fmt.Sprintf("cluster %s cannot admit now, trying again: %s", author, finding.Truncate(refusal.Message))
	case errors.Is(err, join.ErrClosed):
		reason, message = api.ReasonNotDeclared, fmt.Sprintf("the gateway at %s does not know this cluster's secret: spec.members in %s needs `secretHash: %x` for this cluster. "+
			"If it has that, check that spec.reference and spec.federation are that author's", address, author, jointoken.Hash(t.Secret))
	case errors.Is(err, join.ErrNotTheInviter):
		reason, message = api.ReasonWrongReference, fmt.Sprintf("the server at %s is not %s under the roots in spec.reference, so the secret was not sent: copy status.reference of a member again", address, author)
	default:
		message = fmt.Sprintf("cluster %s cannot be reached, trying again: check spec.reference, and that this cluster's operators may connect to %s: %s", author, address, finding.Truncate(err.Error()))
	}
	a.outcomes[a.turn%len(a.outcomes)], a.next = finding.False(reason, message), now.Add(retrySoon)
	if a.repeats++; answered && refusal.Reason == join.Unavailable && a.repeats < maxRepeats {
		return
	}
	if a.turn, a.repeats = a.turn+1, 0; a.turn >= len(a.outcomes) {
		a.next = now.Add(RetryDeclared)
	}
}

// outcome returns the most informative result: an unreachable author must not hide another author's refusal.
func (a *application) outcome() finding.Finding {
	rank := func(f finding.Finding) int {
		return slices.Index([]string{api.ReasonNotDeclared, api.ReasonWrongReference, api.ReasonNotAnAuthor, api.ReasonInviterUnreachable, api.ReasonPending, ""}, f.Reason)
	}
	return slices.MinFunc(a.outcomes, func(x, y finding.Finding) int { return cmp.Compare(rank(x), rank(y)) })
}
