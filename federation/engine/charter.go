package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// author changes who belongs to the federation and who may write its policies, if this cluster may do that.
type author struct {
	*shared
	store     *storeClient
	authoring sync.Mutex                    // see asAuthor; taken before all other locks
	removal   atomic.Pointer[failedRemoval] // nil after a success
}

// ErrMayNotAmend is wrapped by an error of Amend or Retire that trying again does not mend.
var ErrMayNotAmend = errors.New("the change is refused")

// authorView is what an author decides a change from.
type authorView struct {
	store *policystore.Store
	state *policystore.State
	// spec has the charter and the admissions in force. admissions are all that are validly signed.
	spec       *reconcile.Spec
	admissions []federation.Admission
}

// asAuthor calls change while no other change of this cluster is under way: copies that one has just made
// would look needless to another.
func (au *author) asAuthor(change func(authorView) error) error {
	au.authoring.Lock()
	defer au.authoring.Unlock()
	store, err := au.store.writer()
	if err != nil {
		return err
	}
	stored, spec := au.store.snapshot(), au.admissions.extend(au.role.Load().spec)
	if spec == nil || !stored.synced {
		return ErrNoStore
	}
	if spec.Charter.Follows(stored.state.Charter) {
		return policystore.ErrStale // the state that shows it is on its way
	}
	return change(authorView{store, stored.state, spec, au.admissions.signed()})
}

// publish makes next the charter, unless it says nothing new.
func (v authorView) publish(ctx context.Context, next federation.Charter) error {
	if next.SameContent(v.state.Charter) {
		return nil
	}
	switch err := v.store.PutCharter(ctx, next, v.state.ContentRevision); {
	case errors.Is(err, policystore.ErrInvalid), errors.Is(err, policystore.ErrTooLarge):
		return fmt.Errorf("%w: %w", ErrMayNotAmend, err)
	case errors.Is(err, policystore.ErrForbidden):
		return fmt.Errorf("the policy store does not give this cluster an author's rights yet; in an etcd of your own, run `causewayctl store add-cluster %s --author`: %w", v.spec.Cluster, err)
	default:
		return err
	}
}

func (v authorView) inherit(ctx context.Context, from federation.ClusterName) error {
	v.store.InheritRemovals(ctx, from)
	return v.store.Inherit(ctx, v.spec.Estate(v.state, v.admissions, from))
}

// Amend changes the charter. What a dismissed author has signed is inherited first. It returns nil once the
// charter in force has the change; after policystore.ErrStale, call it again.
func (au *author) Amend(ctx context.Context, a federation.Amendment) error {
	return au.asAuthor(func(v authorView) error {
		next, err := v.spec.Amend(v.state, a)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrMayNotAmend, err)
		}
		return v.amend(ctx, next, a.RemoveAuthors)
	})
}

// amend inherits from the dismissed authors, and publishes next. It returns nil only if the charter in force says the same.
func (v authorView) amend(ctx context.Context, next federation.Charter, dismissed []federation.ClusterName) error {
	for _, c := range dismissed {
		v.store.InheritRemovals(ctx, c)
		if err := v.store.Inherit(ctx, v.spec.Dismissal(v.state, v.admissions, c)); err != nil {
			return err
		}
	}
	if err := v.publish(ctx, next); err != nil || next.SameContent(v.state.Charter) {
		return err
	}
	return policystore.ErrStale
}

// Inherit signs copies of what counts by the signature of a cluster that has left.
func (au *author) Inherit(ctx context.Context, from federation.ClusterName) error {
	return au.asAuthor(func(v authorView) error { return v.inherit(ctx, from) })
}

// Retire ends all members' trust in a cluster that has left or is replaced, and frees its name. What it has
// signed is inherited first. After policystore.ErrStale, call it again.
func (au *author) Retire(ctx context.Context, who federation.Incarnation) error {
	return au.asAuthor(func(v authorView) error {
		if v.spec.Incarnation(who.Cluster) != who {
			return nil
		}
		if err := v.inherit(ctx, who.Cluster); err != nil {
			return err
		}
		return v.publish(ctx, v.spec.Retire(v.state, who.Cluster))
	})
}

// KeepCharter does what an author owes without being asked: it signs the charter in force, keeps it tidy,
// inherits from authors that have left, and deletes what it need not keep. It makes no request unless
// something is due, and does nothing in a cluster that is no author.
func (au *author) KeepCharter(ctx context.Context) error {
	return au.asAuthor(func(v authorView) error {
		self, known := v.spec.Cluster, v.state.ContentRevision
		if !v.spec.MayAuthor(self) {
			return nil
		}
		var errs []error
		for _, id := range v.spec.Needless(v.state) {
			errs = append(errs, v.store.DeleteInherited(ctx, id, known))
		}
		for _, a := range v.admissions {
			if a.Author == self && slices.Contains(v.state.Charter.Retired, a.Incarnation()) {
				errs = append(errs, v.store.DeleteRetired(ctx, a))
			}
		}
		steward := v.spec.Steward(v.state) == self
		if steward {
			errs = append(errs, v.store.Inherit(ctx, v.spec.Unclaimed(v.state)))
		}
		switch next := v.spec.Upkeep(v.state, v.admissions); {
		case !next.SameContent(v.state.Charter):
			errs = append(errs, v.publish(ctx, next))
		case v.state.Charter.Sequence > 0 && !v.state.CharterSigned && (steward || len(v.spec.Authors) > 0):
			errs = append(errs, v.store.PutCharter(ctx, v.state.Charter, known))
		}
		return errors.Join(errs...)
	})
}

// Authored says who the authors are, and what they have signed. The policies are those of its first Values.
func (au *author) Authored() (explain.Authority, []federation.Policy) {
	stored, spec := au.store.snapshot(), au.admissions.extend(au.role.Load().spec)
	if spec == nil || stored.state == nil {
		return explain.Authority{}, nil
	}
	out, policies := spec.Authority(stored.state)
	view := au.View()
	out.Current, out.Disagreements, out.Recover = stored.current(), view.Disagreements, view.Store.Recover
	return out, policies
}

// current reports whether the state is what the store holds now.
func (s storeSnapshot) current() bool {
	return s.synced && s.client != nil && s.client.Status().Connected
}

// follow takes a federation's charter, unless a newer one is held. The learn that follows puts it in force.
func (s *admissionSet) follow(federationName string, c federation.Charter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spec != nil && s.spec.Federation == federationName && (c.Follows(s.charter) || !s.charter.Follows(c) && !c.SameContent(s.charter)) {
		s.charter, s.base = c, nil
	}
}

func (s *admissionSet) heldCharter() federation.Charter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.charter
}

// chartered returns the settings under the charter, without admissions; nil outside a federation.
func (s *admissionSet) chartered() *reconcile.Spec {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.under
}

func (s *admissionSet) signed() []federation.Admission {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stored
}

// Declare puts a manifest's new declarations in force, and says by cluster why one is refused. What a dismissed author has
// signed is inherited first. After policystore.ErrStale, call it again.
func (au *author) Declare(ctx context.Context, m reconcile.Manifest) (refused map[federation.ClusterName]error, err error) {
	err = au.asAuthor(func(v authorView) error {
		var next federation.Charter
		next, refused = v.spec.Declare(v.state, m)
		dismissed := slices.DeleteFunc(slices.Clone(v.spec.Authors), func(c federation.ClusterName) bool {
			return len(next.Authors) == 0 || slices.Contains(next.Authors, c) || next.Roster.Entry(c) == v.state.Charter.Roster.Entry(c)
		})
		return v.amend(ctx, next, dismissed)
	})
	return refused, err
}

// CheckManifest returns what Declare would refuse, and changes nothing.
func (au *author) CheckManifest(m reconcile.Manifest) (refused map[federation.ClusterName]error, err error) {
	err = au.asAuthor(func(v authorView) error {
		_, refused = v.spec.Declare(v.state, m)
		return nil
	})
	return refused, err
}

// SpendSecret binds a declaration's secret to a root, for all authors. It returns nil once the charter in force says so;
// after policystore.ErrStale, call it again.
func (au *author) SpendSecret(ctx context.Context, d federation.Declaration, root string) error {
	return au.asAuthor(func(v authorView) (err error) {
		next := v.state.Charter.Next(v.spec.Cluster)
		if next.Roster, err = next.Roster.Spend(d, root); err != nil {
			return err
		}
		return v.amend(ctx, next, nil)
	})
}
