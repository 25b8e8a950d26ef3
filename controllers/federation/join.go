package federation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/hostdial"
	"github.com/causeway-mesh/causeway/federation/join"
	"github.com/causeway-mesh/causeway/federation/jointoken"
)

const (
	// unauthenticatedFor is how long the inviter's addresses must refuse a token's handshake before that
	// is reported as final. A gateway refuses in the same way while its operators elect a leader.
	unauthenticatedFor = 30 * time.Second
	// retryRefused is the pause after a final refusal: the inviter's administrator may remove the cause.
	retryRefused = 30 * time.Second
)

// redemption is how the attempts with one token, for one generation of the spec, have fared.
type redemption struct {
	token      string
	generation int64
	attempts   int
	next       time.Time
	outcome    finding
	// refused is the last unauthenticated refusal, and refusedSince the first since the inviter last answered.
	refused      error
	refusedSince time.Time
}

// awaitsAdmission reports whether the cluster must stay out of the policy store: it would register
// under a name that nobody has given it.
func (c *Controller) awaitsAdmission() bool {
	return c.kept.role == secondFounder || c.kept.role == newcomer && c.kept.membership == nil
}

// joinByToken redeems the cluster's token or declared secret, unless that is done, and adds the membership to
// s. The finding is of the token; it is empty if there was nothing to do.
func (c *Controller) joinByToken(ctx context.Context, f *api.MeshFederation, s *engine.Settings, o origin) (outcome finding, err error) {
	if c.kept.role == secondFounder {
		return alreadyFounded(f), nil
	}
	if c.kept.role != newcomer {
		return finding{}, nil
	}
	if f.DeletionTimestamp.IsZero() {
		outcome, err = c.present(ctx, f, s, o)
		err = errors.Join(err, c.locateInviter(ctx, f))
	}
	c.kept.membership.use(s)
	return outcome, err
}

func (c *Controller) joinSecret(f *api.MeshFederation) client.ObjectKey {
	if f.Spec.Join == nil {
		return client.ObjectKey{Namespace: c.namespace, Name: api.JoinSecretName}
	}
	return client.ObjectKey{Namespace: c.namespace, Name: f.Spec.Join.TokenSecretRef.Name}
}

// present redeems what the cluster's Secret holds. A token comes first, because a person has just made it.
func (c *Controller) present(ctx context.Context, f *api.MeshFederation, s *engine.Settings, o origin) (finding, error) {
	key := c.joinSecret(f)
	var secret corev1.Secret
	err := c.reader.Get(ctx, key, &secret)
	missing := apierrors.IsNotFound(err)
	byToken := secret.Data[api.JoinTokenKey] != nil || secret.Data[api.JoinSecretKey] == nil && f.Spec.Reference == nil && !declares(f)
	switch {
	case client.IgnoreNotFound(err) != nil:
		return finding{}, err
	case byToken && missing:
		return finding{reason: api.ReasonSecretNotFound, message: fmt.Sprintf(
			"Secret %s does not exist: create it with the output of `causewayctl token create` under the key %s", key, api.JoinTokenKey)}, nil
	case byToken:
	case f.Spec.Reference == nil:
		return noReference(f, o.store), nil
	case missing:
		return finding{reason: api.ReasonSecretNotFound, message: fmt.Sprintf("Secret %s does not exist: create it with this cluster's secret under the key %s. "+
			"A rebuilt cluster needs a new secret, and `replace: true` in its entry of spec.members", key, api.JoinSecretKey)}, nil
	default:
		return c.joinBySecret(ctx, f, s, secret.Data[api.JoinSecretKey])
	}
	t, err := jointoken.Parse(string(secret.Data[api.JoinTokenKey]))
	if err == nil {
		err = fits(t, f.Spec)
	}
	switch m := c.kept.membership; {
	case err != nil:
		return finding{reason: api.ReasonTokenInvalid, message: fmt.Sprintf("key %s of Secret %s: %v", api.JoinTokenKey, key, err)}, nil
	case m != nil && m.Token == t.ID:
		return finding{}, nil
	case s.CertPEM == nil:
		return awaitsIdentity(), nil
	}
	return c.redeem(ctx, f, s, t)
}

func awaitsIdentity() finding {
	return finding{pending: true, reason: api.ReasonPending, message: "waits for the operator's certificate: see the condition IdentityReady"}
}

// newcomer returns what the cluster presents beside a token, and the Secret that is to keep the answer.
func (c *Controller) newcomer(ctx context.Context, f *api.MeshFederation, s *engine.Settings, t jointoken.Token) (join.Newcomer, *corev1.Secret, error) {
	n := join.Newcomer{CertPEM: s.CertPEM, KeyPEM: s.KeyPEM, Bundle: s.Bundles[s.TrustDomain], InstanceID: s.InstanceID, Region: s.Region}
	secret, err := c.membershipSecret(ctx, f)
	if err != nil {
		return n, nil, err
	}
	if !t.ExternalStore {
		n.StoreRequest, err = c.storeRequest(ctx, f, secret, t.ID)
	}
	if c.dialer != nil {
		n.Dial = c.dialer.Dial
	}
	n.Installation = string(f.UID + secret.UID)
	return n, secret, err
}

// fits says what in the spec contradicts a token.
func fits(t jointoken.Token, spec api.MeshFederationSpec) error {
	var faults []string
	for _, field := range [][3]string{
		{"spec.federation", spec.Federation, t.Federation},
		{"spec.cluster.name", spec.Cluster.Name, string(t.Cluster)},
		{"spec.cluster.region", string(spec.Cluster.Region), string(t.Region)},
		{"spec.trustDomain", spec.TrustDomain, string(t.TrustDomain())},
	} {
		if field[1] != field[2] {
			faults = append(faults, fmt.Sprintf("%s is %q, and the token is for %q", field[0], field[1], field[2]))
		}
	}
	switch own := len(spec.PolicyStore.Endpoints) > 0; {
	case t.ExternalStore && !own:
		faults = append(faults, "spec.policyStore is missing, and the federation has an etcd of its own")
	case !t.ExternalStore && own:
		faults = append(faults, "spec.policyStore is set, and the federation has the built-in store")
	}
	if len(faults) == 0 {
		return nil
	}
	return fmt.Errorf("%s: correct the MeshFederation, or use a token for it", strings.Join(faults, "; "))
}

// redeem makes one attempt, if one is due, at the next of the inviter's addresses.
func (c *Controller) redeem(ctx context.Context, f *api.MeshFederation, s *engine.Settings, t jointoken.Token) (finding, error) {
	r := &c.kept.redemption
	if r.token != t.ID || r.generation != f.Generation {
		*r = redemption{token: t.ID, generation: f.Generation}
	}
	if c.now().Before(r.next) || r.outcome.reason == api.ReasonTokenExpired {
		return r.outcome, nil
	}
	n, secret, err := c.newcomer(ctx, f, s, t)
	if err != nil {
		return finding{}, err
	}
	welcome, err := join.Redeem(ctx, t, t.Inviter.Addresses[r.attempts%len(t.Inviter.Addresses)], n)
	r.attempts++
	if err != nil {
		r.failed(t, err, c.now())
		return r.outcome, nil
	}
	return finding{}, c.keepMembership(ctx, f, secret, membership{Token: t.ID, Inviter: t.Inviter.Cluster, Welcome: welcome})
}

// failed turns an attempt's error into the outcome, and schedules the next attempt.
func (r *redemption) failed(t jointoken.Token, err error, now time.Time) {
	var refusal *join.RefusalError
	if errors.As(err, &refusal) {
		r.refused = nil
	} else if errors.Is(err, join.ErrClosed) || errors.Is(err, join.ErrNotTheInviter) {
		if r.refused == nil {
			r.refusedSince = now
		}
		r.refused = err
	}
	persists := r.refused != nil && now.Sub(r.refusedSince) >= unauthenticatedFor
	reason, message := api.ReasonInviterUnreachable, ""
	switch inviter := t.Inviter.Cluster; {
	case refusal != nil && api.JoinRefused(string(refusal.Reason)):
		reason, message = string(refusal.Reason), fmt.Sprintf("cluster %s refuses the token: %s", inviter, cut(refusal.Message))
	case refusal != nil:
		message = fmt.Sprintf("cluster %s cannot admit now, trying again: %s", inviter, cut(refusal.Message))
	case t.Expired(now):
		reason, message = api.ReasonTokenExpired, fmt.Sprintf("token %s expired at %s: run `causewayctl token create` in cluster %s for a new one", t.ID, t.Expires.Format(time.RFC3339), inviter)
	case persists && errors.Is(r.refused, join.ErrClosed):
		reason, message = api.ReasonTokenUnknown, fmt.Sprintf("the gateways of cluster %s do not know token %s: check `causewayctl status` and `causewayctl token list` there, and create a new one", inviter, t.ID)
	case persists:
		reason, message = api.ReasonTokenInvalid, fmt.Sprintf("%s: the token was not sent; create a new one in cluster %s", cut(r.refused.Error()), inviter)
	default:
		message = fmt.Sprintf("cluster %s cannot be reached, trying again: check that this cluster's operators may connect to %s: %s", inviter, strings.Join(t.Inviter.Addresses, ", "), cut(err.Error()))
	}
	r.outcome, r.next = finding{reason: reason, message: message}, now.Add(retry/2) // the next round is due after retry
	if api.JoinRefused(reason) {
		r.next = now.Add(retryRefused)
	}
}

// joined writes the condition Joined. token is what joinByToken has found.
func (c *Controller) joined(f *api.MeshFederation, v *engine.View, token finding) {
	f.Status.Admitted = c.kept.role == newcomer && c.kept.membership != nil
	switch m := c.kept.membership; {
	case c.kept.role == founder || c.kept.role == byTrust:
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionJoined)
	case m == nil:
		token.write(f, api.ConditionJoined)
	default:
		admissionFinding(m, v, token).write(f, api.ConditionJoined)
	}
}

// admissionFinding is Joined of a cluster that has redeemed a token. It is True only once the policy store
// has been read, so that its message can name the members that ignore the admission.
func admissionFinding(m *membership, v *engine.View, token finding) finding {
	a, admitted := v.Admissions[v.Self]
	if !admitted {
		switch {
		case token.reason == api.ReasonInviterUnreachable || token.reason == api.ReasonNotDeclared || api.JoinRefused(token.reason): // of a new token
			return token
		case v.SelfRemoved():
			return removedFinding(v)
		case v.StoreSynced && len(v.Members) > 0:
			return finding{reason: api.ReasonNotAdmitted, message: fmt.Sprintf(
				"the policy store holds no admission of this cluster by an author: check spec.authority.authors; if %s has withdrawn it, put a new token into the Secret", m.Inviter)}
		}
		return finding{pending: true, reason: api.ReasonPending, message: fmt.Sprintf("cluster %s has accepted the token; waits for the policy store: see the condition PolicyStoreReady", m.Inviter)}
	}
	message := fmt.Sprintf("cluster %s has admitted this cluster in region %s", a.Author, a.Location.Region)
	if names := outdated(v); len(names) > 0 {
		message += fmt.Sprintf("; WARNING: %s ignore admissions and do not trust this cluster yet: upgrade them, or add to their MeshFederations "+
			"this cluster's ca.crt under spec.trustBundles for %s, and its location under spec.authority.locations", strings.Join(names, ", "), a.TrustDomain)
	}
	return finding{ok: true, reason: api.ReasonAdmitted, message: message}
}

// outdated are the members whose operators are of a release without admissions.
func outdated(v *engine.View) (names []string) {
	for _, m := range v.Members {
		if !m.Self && !m.ReadsAdmissions {
			names = append(names, string(m.Name))
		}
	}
	return names
}

// WithDialer has join tokens redeemed through d; nil dials the inviter directly.
func (c *Controller) WithDialer(d hostdial.Connector) *Controller {
	c.dialer = d
	return c
}
