package federation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/join"
	"github.com/causeway-mesh/causeway/federation/jointoken"
)

const (
	// retryDeclared is the pause once no author has taken a secret. Its manifest may arrive at any time.
	retryDeclared = 3 * time.Second
	// maxRepeats is how often in a row an author that is at work on an admission is asked.
	maxRepeats = 8
)

// application is how the attempts with one declared secret, for one generation of the spec, have fared.
type application struct {
	secretID   string
	generation int64
	// turn counts the addresses that were tried, and repeats the attempts at the present one.
	turn, repeats int
	next          time.Time
	// outcomes are the last of each address.
	outcomes []finding
}

// joinBySecret presents a declared secret to the authors in spec.reference, one attempt at a time.
func (c *Controller) joinBySecret(ctx context.Context, f *api.MeshFederation, s *engine.Settings, text []byte) (finding, error) {
	secret, err := jointoken.ParseSecret(string(text))
	if err != nil {
		return finding{reason: api.ReasonSecretInvalid, message: fmt.Sprintf("key %s of Secret %s: %v", api.JoinSecretKey, c.joinSecret(f), err)}, nil
	}
	id := federation.ShortHash(string(secret))
	// An admission lapses if its cluster does not register. Only then is the same secret presented again.
	if m := c.kept.membership; m != nil && (m.Token == id && f.Status.MemberCount > 0 || !expelled(c.engine.View())) {
		return finding{}, nil
	}
	inviters, fault := invitersOf(f)
	if fault.reason != "" || s.CertPEM == nil {
		return cmp.Or(fault, awaitsIdentity()), nil
	}
	a := &c.kept.application
	if a.secretID != id || a.generation != f.Generation {
		*a = application{secretID: id, generation: f.Generation, outcomes: make([]finding, len(inviters))}
	}
	if c.now().Before(a.next) {
		return a.outcome(), nil
	}
	if stray, err := builtinstore.HasOwnCA(ctx, c.reader, c.namespace); stray || err != nil {
		return alreadyFounded(f), err // cert-manager would overwrite the keys that the authors issue
	}
	t := jointoken.Token{ID: id, Secret: secret, Federation: f.Spec.Federation, Inviter: inviters[a.turn%len(inviters)], ExternalStore: len(f.Spec.PolicyStore.Endpoints) > 0}
	n, kept, err := c.newcomer(ctx, f, s, t)
	if err != nil {
		return finding{}, err
	}
	welcome, err := join.Redeem(ctx, t, t.Inviter.Addresses[0], n)
	if errors.Is(err, join.ErrNotTheInviter) {
		if t.Inviter.Bundle, err = join.CurrentRoots(ctx, t, t.Inviter.Addresses[0], n); err == nil {
			welcome, err = join.Redeem(ctx, t, t.Inviter.Addresses[0], n)
		}
	}
	if err != nil {
		a.failed(t, err, c.now())
		return a.outcome(), nil
	}
	a.next, a.outcomes = c.now().Add(retryRefused), slices.Repeat([]finding{{pending: true, reason: api.ReasonPending, message: "an author has accepted the secret"}}, len(inviters))
	return finding{}, c.keepMembership(ctx, f, kept, membership{Token: id, Inviter: t.Inviter.Cluster, Welcome: welcome})
}

// expelled reports whether the policy store has shown that a cluster's admission has ended.
func expelled(v *engine.View) bool {
	_, admitted := v.Admissions[v.Self]
	return v.StoreSynced && !admitted || storeFinding(v).reason == api.ReasonUntrusted
}

// invitersOf returns one inviter for each address of another cluster in spec.reference.
func invitersOf(f *api.MeshFederation) (inviters []jointoken.Inviter, fault finding) {
	const remedy = "copy status.reference of a member again"
	for _, author := range f.Spec.Reference.Authors {
		name := federation.ClusterName(author.Cluster)
		domain := federation.ClusterTrustDomain(f.Spec.Federation, name)
		if err := identity.CheckBundle(domain, []byte(author.Roots)); err != nil {
			return nil, finding{reason: api.ReasonWrongReference, message: fmt.Sprintf("the roots of %s in spec.reference cannot be read (%s): %s", name, cut(err.Error()), remedy)}
		}
		for _, address := range author.Addresses {
			if string(name) != f.Spec.Cluster.Name {
				inviters = append(inviters, jointoken.Inviter{Cluster: name, TrustDomain: domain, Addresses: []string{withPort(address, 0)}, Bundle: author.Roots})
			}
		}
	}
	if len(inviters) == 0 {
		fault = finding{reason: api.ReasonWrongReference, message: "spec.reference names only an earlier cluster of this name: " + remedy + ". If no other author is left, run `causewayctl init --restore`"}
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
		reason, message = string(refusal.Reason), fmt.Sprintf("cluster %s refuses the secret: %s", author, cut(refusal.Message))
	case answered:
		message = fmt.Sprintf("cluster %s cannot admit now, trying again: %s", author, cut(refusal.Message))
	case errors.Is(err, join.ErrClosed):
		reason, message = api.ReasonNotDeclared, fmt.Sprintf("the gateway at %s does not know this cluster's secret: spec.members in %s needs `secretHash: %x` for this cluster. "+
			"If it has that, check that spec.reference and spec.federation are that author's", address, author, jointoken.Hash(t.Secret))
	case errors.Is(err, join.ErrNotTheInviter):
		reason, message = api.ReasonWrongReference, fmt.Sprintf("the server at %s is not %s under the roots in spec.reference, so the secret was not sent: copy status.reference of a member again", address, author)
	default:
		message = fmt.Sprintf("cluster %s cannot be reached, trying again: check spec.reference, and that this cluster's operators may connect to %s: %s", author, address, cut(err.Error()))
	}
	a.outcomes[a.turn%len(a.outcomes)], a.next = finding{reason: reason, message: message}, now.Add(retry/2)
	if a.repeats++; answered && refusal.Reason == join.Unavailable && a.repeats < maxRepeats {
		return
	}
	if a.turn, a.repeats = a.turn+1, 0; a.turn >= len(a.outcomes) {
		a.next = now.Add(retryDeclared)
	}
}

// outcome is the one that says most: a lost author's silence must not hide another's refusal.
func (a *application) outcome() finding {
	rank := func(f finding) int {
		return slices.Index([]string{api.ReasonNotDeclared, api.ReasonWrongReference, api.ReasonNotAnAuthor, api.ReasonInviterUnreachable, api.ReasonPending, ""}, f.reason)
	}
	return slices.MinFunc(a.outcomes, func(x, y finding) int { return cmp.Compare(rank(x), rank(y)) })
}
