package invite

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// reservation is how long a redeemed token keeps its name from other clusters' tokens while its own
// cluster has not registered.
const reservation = time.Minute

const anotherToken = "run `causewayctl token create` for a new one" //nolint:gosec // advice, not a credential

// Redeem admits the cluster that a token is for. Every step can be repeated.
func (c *Controller) Redeem(ctx context.Context, id string, newcomer identity.ID, r join.Request) (join.Welcome, error) {
	if federation.ShortHash(string(r.Secret)) == id { // a token's ID is random
		return c.redeemDeclared(ctx, id, newcomer, r)
	}
	if _, err := c.authenticate(ctx, id, r.Secret); err != nil { // before the turn, which others wait for
		return join.Welcome{}, err
	}
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return join.Welcome{}, err
	}
	defer c.turn.Release(1)
	record, err := c.authenticate(ctx, id, r.Secret)
	if err != nil {
		return join.Welcome{}, err
	}
	root := sha256.Sum256([]byte(r.Bundle))
	if err := checkRecord(record, newcomer, root[:], c.now()); err != nil {
		return join.Welcome{}, err
	}
	s, err := c.lookNow(ctx)
	if err != nil {
		return join.Welcome{}, err
	}
	return c.redeem(ctx, s, record, newcomer, r, func() error { return nil })
}

// lookNow is look, and refuses unless the view is current.
func (c *Controller) lookNow(ctx context.Context) (snapshot, error) {
	s, ready, err := c.look(ctx)
	if !ready || !s.current() {
		return s, cmp.Or(err, join.Refuse(join.Unavailable, "it is not connected to the policy store: see `causewayctl status` there"))
	}
	return s, nil
}

// redeem admits the cluster of a record that has been checked. spend is called once nothing else stands against that.
func (c *Controller) redeem(ctx context.Context, s snapshot, record tokenstore.Record, newcomer identity.ID, r join.Request, spend func() error) (w join.Welcome, err error) {
	a := federation.Admission{
		Author: s.view.Self, Token: record.ID, Cluster: record.Cluster, TrustDomain: newcomer.TrustDomain, Bundle: r.Bundle, InstanceID: r.InstanceID,
		Location: federation.Location{Region: record.Region, Jurisdiction: record.Jurisdiction},
	}
	if record.Replaces != nil && record.Root == nil && s.obstacle() == "" && s.builtIn == (r.StoreRequest != "") { // else checkName refuses
		if err := c.vacate(ctx, s, record); err != nil {
			return join.Welcome{}, err
		}
	}
	if err := c.checkName(ctx, s, a, r); err != nil {
		return join.Welcome{}, err
	}
	if err := spend(); err != nil {
		return join.Welcome{}, err
	}
	if record.Root == nil {
		root := sha256.Sum256([]byte(r.Bundle))
		record.Root, record.Redeemed = root[:], c.now().UTC()
		if err := c.tokens.Update(ctx, record); err != nil {
			return join.Welcome{}, err // after a conflict, the next attempt sees who has won
		}
	}
	if err := c.admit(ctx, s, a, record.Replaces != nil); err != nil {
		return join.Welcome{}, err
	}
	w = s.welcome()
	if s.builtIn {
		w.Store, err = c.enrol(ctx, a.Cluster, r.StoreRequest)
	}
	return w, err
}

func (c *Controller) authenticate(ctx context.Context, id string, secret []byte) (tokenstore.Record, error) {
	record, err := c.tokens.Get(ctx, id)
	if err != nil && !apierrors.IsNotFound(err) {
		return record, err
	}
	if subtle.ConstantTimeCompare(jointoken.Hash(secret), record.Hash) != 1 {
		return record, join.Refuse(join.TokenUnknown, "it has no such token: %s", anotherToken)
	}
	return record, nil
}

// checkRecord decides by the token alone.
func checkRecord(r tokenstore.Record, newcomer identity.ID, root []byte, now time.Time) error {
	want := identity.ID{TrustDomain: federation.ClusterTrustDomain(r.Federation, r.Cluster), Federation: r.Federation, Cluster: r.Cluster, Role: identity.RoleOperator}
	switch {
	case r.Revoked:
		return join.Refuse(join.TokenUnknown, "token %s was revoked: %s", r.ID, anotherToken)
	case r.Joined || r.Root != nil && !bytes.Equal(r.Root, root):
		return join.Refuse(join.TokenUsed, "token %s was used at %s, and works only once: %s", r.ID, r.Redeemed.Format(time.RFC3339), anotherToken)
	case !now.Before(r.Expires):
		return join.Refuse(join.TokenExpired, "token %s expired at %s: %s", r.ID, r.Expires.Format(time.RFC3339), anotherToken)
	case newcomer != want:
		return join.Refuse(join.TokenInvalid, "token %s is for %s, not for %s: use it as it was issued", r.ID, want, newcomer)
	}
	return nil
}

// checkName refuses a cluster that the federation cannot admit under its name. It runs before the token is spent, so a
// refused cluster can try again.
func (c *Controller) checkName(ctx context.Context, s snapshot, a federation.Admission, r join.Request) error {
	if err := s.checkRequest(a, r); err != nil {
		return err
	}
	earlier, admitted := s.view.Admissions[a.Cluster]
	full := len(s.view.Admissions) >= federation.MaxAdmissions
	switch {
	case !admitted && full:
		return join.Refuse(join.Unavailable, "the federation has %d admitted clusters, which is the limit: remove one first", len(s.view.Admissions))
	case !admitted, earlier.InstanceID == a.InstanceID:
		return nil
	case earlier.Token == a.Token: // checkRecord misses this if the two clusters share a root certificate
		return join.Refuse(join.TokenUsed, "token %s was used by another cluster, and works only once: %s", a.Token, anotherToken)
	}
	return c.checkReservation(ctx, a.Cluster, earlier.Token)
}

// checkRequest refuses a request if this cluster may not admit others, the name is taken, or the request does not fit
// the federation or its policy store.
func (s snapshot) checkRequest(a federation.Admission, r join.Request) error {
	wantsBuiltIn := r.StoreRequest != ""
	switch why, taken := s.taken()[a.Cluster]; {
	case s.obstacle() != "":
		return join.Refuse(join.NotAnAuthor, "%s", s.obstacle())
	case a.TrustDomain != federation.ClusterTrustDomain(s.owner.Spec.Federation, a.Cluster):
		return join.Refuse(join.TokenInvalid, "the token is of a federation that the inviter has left: %s", anotherToken)
	case taken:
		return join.Refuse(join.NameTaken, "%s", why)
	case s.builtIn && !wantsBuiltIn:
		return join.Refuse(join.TokenInvalid, "the federation has the built-in policy store: remove spec.policyStore")
	case !s.builtIn && wantsBuiltIn:
		return join.Refuse(join.TokenInvalid, "the federation has an etcd of its own: set spec.policyStore")
	}
	return nil
}

// checkReservation refuses a name while another cluster, which has just redeemed the given token, is joining under it.
func (c *Controller) checkReservation(ctx context.Context, name federation.ClusterName, token string) error {
	other, err := c.tokens.Get(ctx, token)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	joining := !other.Joined && !other.Revoked
	if joining && c.now().Sub(other.Redeemed) < reservation {
		return join.Refuse(join.NameTaken, "another cluster is joining as %s with token %s: choose another name, or revoke that token", name, other.ID)
	}
	return nil
}

// admit writes the admission, in place of an earlier one whose cluster has left or never came.
func (c *Controller) admit(ctx context.Context, s snapshot, a federation.Admission, replaces bool) (err error) {
	if earlier, ok := s.view.Admissions[a.Cluster]; ok && earlier.Token != a.Token {
		err = c.retire(ctx, earlier)
	}
	if err == nil && replaces {
		err = c.deps.Engine.AdmitReplacement(ctx, a, s.view.Revision)
	} else if err == nil {
		err = c.deps.Engine.Admit(ctx, a, s.view.Revision)
	}
	switch {
	case errors.Is(err, policystore.ErrNameTaken):
		return join.Refuse(join.NameTaken, "a cluster is registered as %s: choose another name, or run `causewayctl store remove-cluster %s`", a.Cluster, a.Cluster)
	case errors.Is(err, policystore.ErrForbidden):
		return join.Refuse(join.NotAnAuthor, "the policy store does not let %s write admissions: run `causewayctl store add-cluster %s` again, as an author", a.Author, a.Author)
	case errors.Is(err, policystore.ErrInvalid):
		return join.Refuse(join.TokenInvalid, "%s", err.Error())
	}
	return err
}

// retire undoes an admission, unless the store shows its cluster as registered.
func (c *Controller) retire(ctx context.Context, a federation.Admission) error {
	charter := c.deps.Engine.View().Charter
	chartered := charter.Anchored(a.Cluster) || charter.Founder == a.Cluster
	switch stored, registered, err := c.deps.Engine.CheckAdmission(ctx, a); {
	case err != nil || !stored && !chartered: // the view lags, and the store user may be a successor's by now
		return err
	case registered:
		return policystore.ErrNameTaken
	}
	// Without its token a cluster that comes late cannot bring the admission back.
	switch r, err := c.tokens.Get(ctx, a.Token); {
	case apierrors.IsNotFound(err):
	case err != nil:
		return err
	case !r.Joined && !r.Revoked:
		r.Revoked = true
		if err := c.tokens.Update(ctx, r); err != nil {
			return err
		}
	}
	if err := c.deps.Engine.Inherit(ctx, a.Cluster); err != nil { // before the store deletes its keys
		return err
	}
	if err := c.deps.Store.Remove(ctx, a.Cluster); err != nil {
		return err
	}
	if chartered {
		return c.deps.Engine.Retire(ctx, a.Incarnation())
	}
	return c.deps.Engine.WithdrawAdmission(ctx, a)
}

func (c *Controller) enrol(ctx context.Context, cluster federation.ClusterName, request string) (*join.StoreAccess, error) {
	e, err := c.deps.Store.Enrol(ctx, cluster, []byte(request))
	if errors.Is(err, builtinstore.ErrInvalidRequest) {
		return nil, join.Refuse(join.TokenInvalid, "%s", err.Error())
	}
	if err != nil {
		return nil, err
	}
	return &join.StoreAccess{Endpoints: e.Endpoints, ServerName: e.ServerName, CA: string(e.CA), Certificate: string(e.Certificate)}, nil
}
