package membership

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

const (
	// UnauthenticatedFor is how long the inviting cluster must keep refusing the join handshake before the refusal is
	// reported as final. A brief refusal proves nothing, because a gateway also refuses while its operators elect a leader.
	UnauthenticatedFor = 30 * time.Second
	// retryRefused is the retry delay after a final refusal. Retries continue because the inviting cluster's administrator
	// may fix the cause.
	retryRefused = 30 * time.Second
	// retrySoon is shorter than the controller's requeue delay of 1 s, so that the next reconcile makes an attempt.
	retrySoon = 500 * time.Millisecond
)

// redemption tracks the attempts to join with one token, for one generation of the spec.
type redemption struct {
	token      string
	generation int64
	attempts   int
	next       time.Time
	outcome    finding.Finding
	// refused is the latest refusal that did not come from an authenticated inviter. refusedSince is when such refusals
	// began. An answer from the inviter starts the count again.
	refused      error
	refusedSince time.Time
}

func (d *Driver) joinSecret(f *api.MeshFederation) client.ObjectKey {
	if f.Spec.Join == nil {
		return client.ObjectKey{Namespace: d.Namespace, Name: api.JoinSecretName}
	}
	return client.ObjectKey{Namespace: d.Namespace, Name: f.Spec.Join.TokenSecretRef.Name}
}

// present tries to join the federation with the token or member secret in the join Secret. If it has both, the token is
// used, because a person has just created it.
func (d *Driver) present(ctx context.Context, f *api.MeshFederation, s *engine.Settings, o origin) (finding.Finding, error) {
	key := d.joinSecret(f)
	var secret corev1.Secret
	err := d.Reader.Get(ctx, key, &secret)
	missing := apierrors.IsNotFound(err)
	expectsSecret := secret.Data[api.JoinSecretKey] != nil || f.Spec.Reference != nil || settings.DeclaresMembers(f)
	byToken := secret.Data[api.JoinTokenKey] != nil || !expectsSecret
	switch {
	case client.IgnoreNotFound(err) != nil:
		return finding.Finding{}, err
	case byToken && missing:
		return finding.False(api.ReasonSecretNotFound, fmt.Sprintf(
			"Secret %s does not exist: create it with the output of `causewayctl token create` under the key %s", key, api.JoinTokenKey)), nil
	case byToken:
	case f.Spec.Reference == nil:
		return noReference(f, o.store), nil
	case missing:
		return finding.False(api.ReasonSecretNotFound, fmt.Sprintf("Secret %s does not exist: create it with this cluster's secret under the key %s. "+
			"A rebuilt cluster needs a new secret, and `replace: true` in its entry of spec.members", key, api.JoinSecretKey)), nil
	default:
		return d.joinBySecret(ctx, f, s, secret.Data[api.JoinSecretKey])
	}
	t, err := jointoken.Parse(string(secret.Data[api.JoinTokenKey]))
	if err == nil {
		err = fits(t, f.Spec)
	}
	switch m := d.admission; {
	case err != nil:
		return finding.False(api.ReasonTokenInvalid, fmt.Sprintf("key %s of Secret %s: %v", api.JoinTokenKey, key, err)), nil
	case m != nil && m.Token == t.ID:
		return finding.Finding{}, nil
	case s.CertPEM == nil:
		return awaitsIdentity(), nil
	}
	return d.redeem(ctx, f, s, t)
}

func awaitsIdentity() finding.Finding {
	return finding.Pending("waits for the operator's certificate: see the condition IdentityReady")
}

// newcomer returns the credentials and cluster details to send with a join token, and the Secret that will store the admission.
func (d *Driver) newcomer(ctx context.Context, f *api.MeshFederation, s *engine.Settings, t jointoken.Token) (join.Newcomer, *corev1.Secret, error) {
	n := join.Newcomer{CertPEM: s.CertPEM, KeyPEM: s.KeyPEM, Bundle: s.Bundles[s.TrustDomain], InstanceID: s.InstanceID, Region: s.Region}
	secret, err := d.loadAdmission(ctx, f)
	if err != nil {
		return n, nil, err
	}
	if !t.ExternalStore {
		n.StoreRequest, err = d.storeRequest(ctx, f, secret, t.ID)
	}
	if d.Dialer != nil {
		n.Dial = d.Dialer.Dial
	}
	n.Installation = string(f.UID + secret.UID)
	return n, secret, err
}

// fits returns an error that lists the fields of the spec that contradict the token, if any do.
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

// redeem tries once to join with the token, unless the retry delay is still running. Attempts rotate through the inviter's addresses.
func (d *Driver) redeem(ctx context.Context, f *api.MeshFederation, s *engine.Settings, t jointoken.Token) (finding.Finding, error) {
	r := &d.redemption
	if r.token != t.ID || r.generation != f.Generation {
		*r = redemption{token: t.ID, generation: f.Generation}
	}
	if d.Now().Before(r.next) || r.outcome.Reason == api.ReasonTokenExpired {
		return r.outcome, nil
	}
	n, secret, err := d.newcomer(ctx, f, s, t)
	if err != nil {
		return finding.Finding{}, err
	}
	welcome, err := join.Redeem(ctx, t, t.Inviter.Addresses[r.attempts%len(t.Inviter.Addresses)], n)
	r.attempts++
	if err != nil {
		r.failed(t, err, d.Now())
		return r.outcome, nil
	}
	return finding.Finding{}, d.saveAdmission(ctx, f, secret, admission{Token: t.ID, Inviter: t.Inviter.Cluster, Welcome: welcome})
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
	persists := r.refused != nil && now.Sub(r.refusedSince) >= UnauthenticatedFor
	reason, message := api.ReasonInviterUnreachable, ""
	switch inviter := t.Inviter.Cluster; {
	case refusal != nil && api.JoinRefused(string(refusal.Reason)):
		reason, message = string(refusal.Reason), fmt.Sprintf("cluster %s refuses the token: %s", inviter, finding.Truncate(refusal.Message))
	case refusal != nil:
		message = fmt.Sprintf("cluster %s cannot admit now, trying again: %s", inviter, finding.Truncate(refusal.Message))
	case t.Expired(now):
		reason, message = api.ReasonTokenExpired, fmt.Sprintf("token %s expired at %s: run `causewayctl token create` in cluster %s for a new one", t.ID, t.Expires.Format(time.RFC3339), inviter)
	case persists && errors.Is(r.refused, join.ErrClosed):
		reason, message = api.ReasonTokenUnknown, fmt.Sprintf("the gateways of cluster %s do not know token %s: check `causewayctl status` and `causewayctl token list` there, and create a new one", inviter, t.ID)
	case persists:
		reason, message = api.ReasonTokenInvalid, fmt.Sprintf("%s: the token was not sent; create a new one in cluster %s", finding.Truncate(r.refused.Error()), inviter)
	default:
		message = fmt.Sprintf("cluster %s cannot be reached, trying again: check that this cluster's operators may connect to %s: %s", inviter, strings.Join(t.Inviter.Addresses, ", "), finding.Truncate(err.Error()))
	}
	r.outcome, r.next = finding.False(reason, message), now.Add(retrySoon)
	if api.JoinRefused(reason) {
		r.next = now.Add(retryRefused)
	}
}
