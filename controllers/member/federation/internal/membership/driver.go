package membership

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/controllers/member/founding"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Deps are what a Driver uses.
type Deps struct {
	Client    client.Client
	Reader    client.Reader // must not cache
	Namespace string        // the operator's
	View      func() *reconcile.View
	Now       func() time.Time
	Dialer    hostdial.Connector // nil dials the inviter directly
}

// Driver reads the facts about the cluster, and founds or joins as its State demands.
type Driver struct {
	Deps

	state State // the latest decision
	// admission is nil until the cluster is admitted to the federation. It stays cached if the Secret that stores it is deleted.
	admission *admission
	// roots identifies every root CA that this cluster has had as the founder, as saved in its founding.Record.
	roots       []identity.KeyID
	redemption  redemption
	application application
}

// New returns a Driver that has read nothing yet.
func New(deps Deps) *Driver { return &Driver{Deps: deps} }

// AwaitsAdmission reports whether the cluster must stay out of the policy store because it has not been admitted. It uses
// the state from the latest Observe or Reconcile, and is false before the first.
func (d *Driver) AwaitsAdmission() bool {
	return Membership{state: d.state, admission: d.admission}.AwaitsAdmission()
}

// Observe determines the cluster's State. It does not modify s, which must already hold the operator's certificate if there is one.
func (d *Driver) Observe(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (Membership, error) {
	o, err := d.readOrigin(ctx, f)
	if err != nil {
		return Membership{}, err
	}
	if !settings.DeclaresMembers(f) && o.store.Role == "" && f.Spec.Reference != nil {
		o.returns = references(f.Spec.Reference, s.Cluster, ownRoots(s))
	}
	d.state = decide(factsOf(f, o))
	m := Membership{state: d.state, origin: o, admission: d.admission}
	if m.state == Founder {
		m.founder = founderOf(f, s, o)
		m.founder.unknownVoters, err = d.unknownVoters(ctx, o.store)
	}
	return m, err
}

// Reconcile determines the cluster's State and acts on it: a founder writes its founding.Record, and a newcomer asks to be
// admitted. Only the leading operator calls it.
func (d *Driver) Reconcile(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (Membership, error) {
	m, err := d.Observe(ctx, f, s)
	if err != nil {
		return m, err
	}
	switch {
	case m.state == Founder && s.CertPEM != nil:
		err = d.recordFounding(ctx, f, s, m)
	case m.state == SecondFounder:
		m.attempt = alreadyFounded(f)
	case m.state == Newcomer && f.DeletionTimestamp.IsZero():
		m.attempt, err = d.present(ctx, f, s, m.origin)
		err = errors.Join(err, d.locateInviter(ctx, f))
	}
	m.admission, m.roots = d.admission, d.roots
	return m, err
}

// readOrigin reads whether the cluster has joined, founded or been restored. It skips objects that cannot affect the State for this spec.
func (d *Driver) readOrigin(ctx context.Context, f *api.MeshFederation) (o origin, err error) {
	if f.Spec.Join != nil || settings.DeclaresMembers(f) {
		if _, err := d.loadAdmission(ctx, f); err != nil {
			return o, err
		}
		o.admitted = d.admission != nil
	}
	neverFounds := !settings.DeclaresMembers(f) && (f.Spec.Join != nil || !foundingSpec(f))
	if o.admitted || neverFounds {
		return o, nil
	}
	if o.record, err = founding.Read(ctx, d.Reader, d.Namespace); err != nil {
		return o, err
	}
	if r := o.record; r != nil && (r.Federation != f.Spec.Federation || string(r.Cluster) != f.Spec.Cluster.Name) {
		o.record = nil
	}
	restore, err := builtinstore.ReadRestore(ctx, d.Reader, d.Namespace)
	if err != nil {
		return o, err
	}
	o.restored = !restore.Backup.IsZero()
	o.store, err = builtinstore.ReadConfig(ctx, d.Reader, d.Namespace)
	return o, err
}
