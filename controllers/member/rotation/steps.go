package rotation

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// obstacles are what a step waits for; none ends its phase.
type obstacles = []rotation.Obstacle

// maxObstacles bounds those in the status.
const maxObstacles = 20

// step is the work of one phase. It is repeated until it has no obstacle.
type step struct {
	phase rotation.Phase
	do    func(*round, context.Context) (obstacles, error)
}

// steps are a kind's phases, in order; nil for an unknown kind.
func steps(kind rotation.Kind) []step {
	prepare, rest := step{rotation.Requested, (*round).prepare}, []step{
		{rotation.Activate, (*round).activate}, {rotation.Drain, (*round).drain}, {rotation.Retire, (*round).retire},
	}
	return map[rotation.Kind][]step{
		rotation.Leaf:         append([]step{prepare}, rest...),
		rotation.Intermediate: append([]step{prepare}, rest...),
		rotation.Root:         append([]step{prepare, {rotation.Publish, (*round).publishRoot}}, rest...),
		rotation.StoreClient:  {{rotation.Requested, (*round).prepareStore}, {rotation.Activate, (*round).activateStoreClient}},
		rotation.StoreCA: {
			{rotation.Requested, (*round).prepareStore}, {rotation.Publish, (*round).publishStoreCA},
			{rotation.Activate, (*round).activateStoreCA}, {rotation.Retire, (*round).retireStoreCA},
		},
	}[kind]
}

// refusal is an error that only a person can mend.
type refusal struct{ error }

func refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

func waitFor(format string, args ...any) (obstacles, error) {
	return obstacles{rotation.Wait(format, args...)}, nil
}

// advance does the current step once. A refusal of the request ends the rotation; a later one holds it.
func (r *round) advance(ctx context.Context) error {
	if r.rotation.Phase.Ended() {
		return nil
	}
	all := steps(r.rotation.Kind)
	i := slices.IndexFunc(all, func(s step) bool { return s.phase == r.rotation.Phase })
	next := rotation.Done
	var found obstacles
	var err error
	switch {
	case i < 0:
		r.rotation.Phase, err = rotation.Requested, refuse("this operator cannot rotate %q: upgrade it", r.rotation.Kind)
	case r.rotation.Abort && r.rotation.CanAbort():
		next, err = rotation.Aborted, r.abort(ctx)
	case !r.connected():
		found, err = waitFor("the policy store does not answer: %s", r.view.Store.Message)
	default:
		if found, err = all[i].do(r, ctx); i+1 < len(all) {
			next = all[i+1].phase
		}
	}
	switch {
	case errors.As(err, &refusal{}):
		if found = append(found, rotation.Refuse("%v", err)); r.rotation.Phase == rotation.Requested {
			return r.enter(ctx, rotation.Refused, found)
		}
	case apierrors.IsForbidden(err):
		found = append(found, rotation.Refuse("the operator lacks a right, run `causewayctl upgrade` or upgrade the chart: %v", err))
	case err != nil:
		found = append(found, rotation.Wait("trying again: %v", err))
	case len(found) == 0:
		return r.enter(ctx, next, nil)
	}
	r.rotation.Obstacles = found[:min(len(found), maxObstacles)]
	return nil
}

func (r *round) enter(ctx context.Context, phase rotation.Phase, why obstacles) error {
	if phase.Ended() {
		if err := errors.Join(r.deleteSecret(ctx, SecretNextCA), r.deleteSecret(ctx, builtinstore.SecretNextKey)); err != nil && !apierrors.IsForbidden(err) {
			return err
		}
	}
	r.rotation.Phase, r.rotation.Since, r.rotation.Obstacles, r.rotation.Abort = phase, r.now().UTC(), why, false
	return nil
}

// abort takes back a CA that was published, and that nothing depends on.
func (r *round) abort(ctx context.Context) error {
	switch {
	case r.rotation.Phase != rotation.Publish:
		return nil
	case r.rotation.Kind == rotation.StoreCA:
		return r.trustStoreCAs(ctx, nil)
	}
	u, added := &r.updates.value, r.newRoot()
	if peer, uses := r.audience.UsesRoot(added); uses {
		r.rotation.Abort = false
		return refuse("%s shares the trust domain and already uses the new root, so it would be locked out: let the rotation finish", peer)
	}
	keys := r.keys()
	keys.Roots = string(rotation.Encode(without(rotation.Certificates([]byte(keys.Roots)), added)...))
	if _, err := r.publish(keys); err != nil {
		return err
	}
	u.BothRoots = ""
	u.Own = slices.DeleteFunc(u.Own, func(one rotation.Update) bool {
		return slices.Contains(rotation.KeysOf(rotation.Certificates([]byte(one.Roots))), added)
	})
	return nil
}

func without(certs []*x509.Certificate, keys ...identity.KeyID) []*x509.Certificate {
	return slices.DeleteFunc(certs, func(c *x509.Certificate) bool { return slices.Contains(keys, identity.KeyOf(c)) })
}

// newRoot is the key of Rotation.Roots.
func (r *round) newRoot() identity.KeyID {
	for _, c := range rotation.Certificates([]byte(r.rotation.Roots)) {
		return identity.KeyOf(c)
	}
	return ""
}

// roots are those of our own trust domain, in force.
func (r *round) roots() []*x509.Certificate {
	return rotation.Certificates(r.trust.Bundles[r.audience.Domain])
}

// chainInUse is the operator's, the leaf first.
func (r *round) chainInUse() []*x509.Certificate {
	pair, err := r.deps.Engine.KeyPair()
	if err != nil {
		return nil
	}
	return rotation.ParseDER(pair.Certificate)
}

func (r *round) rootInUse() *x509.Certificate { return rotation.RootOf(r.chainInUse(), r.roots()) }

// keys are those of our latest update, with today's roots: one certificate for each key that is not retired.
func (r *round) keys() rotation.Keys {
	keys := r.updates.value.Own.Latest()
	roots := without(r.roots(), keys.RetiredCAs...)
	slices.SortFunc(roots, func(a, b *x509.Certificate) int {
		if c := strings.Compare(string(identity.KeyOf(a)), string(identity.KeyOf(b))); c != 0 {
			return c
		}
		return a.NotBefore.Compare(b.NotBefore) // the earliest covers all that the key has signed
	})
	now := r.now()
	roots = slices.DeleteFunc(roots, func(c *x509.Certificate) bool { return now.After(c.NotAfter) })
	keys.Roots = string(rotation.Encode(slices.CompactFunc(roots, func(a, b *x509.Certificate) bool { return identity.KeyOf(a) == identity.KeyOf(b) })...))
	return keys
}

// publish signs keys as our next update, unless they are the latest. It returns who does not have it yet.
func (r *round) publish(keys rotation.Keys) (obstacles, error) {
	u := &r.updates.value
	if latest := u.Own.Latest(); reflect.DeepEqual(keys, latest) {
		if !r.gateways.current {
			return waitFor("this cluster's gateways do not have the update yet")
		}
		return r.audience.HasUpdate(latest.Sequence), nil
	}
	// The clock keeps the sequence growing in a cluster that is installed again under its name.
	keys.Sequence = max(keys.Sequence+1, uint64(max(r.now().Unix(), 0)))
	pair, err := r.deps.Engine.KeyPair()
	if err != nil {
		return nil, err
	}
	update, err := rotation.Sign(pair, keys)
	if err != nil {
		return nil, refusal{err}
	}
	update.Bridge = r.rotation.Phase == rotation.Publish && !r.rotation.Abort
	u.Own = u.Own.With(update)
	return waitFor("publishing the update")
}

// publishRoot gives every member the new root beside the old one.
func (r *round) publishRoot(ctx context.Context) (obstacles, error) {
	if u := &r.updates.value; u.BothRoots == "" {
		u.BothRoots = string(rotation.Encode(r.rootInUse())) + r.rotation.Roots
		return waitFor("trusting the new root in this cluster")
	}
	behind, err := r.publish(r.keys())
	if err != nil || r.updates.changed() {
		return behind, err
	}
	if lacking := r.audience.HasRoot(r.newRoot()); len(lacking) > 0 {
		behind = lacking
	}
	tokens, err := tokenstore.New(r.reader, r.writer, r.namespace).List(ctx)
	for _, t := range tokens {
		if !t.Joined && !t.Revoked && r.now().Before(t.Expires) {
			behind = append(behind, rotation.Refuse("token %s for cluster %s names the old root, and would stop working: let that cluster join, or run `causewayctl token revoke %[1]s`", t.ID, t.Cluster))
		}
	}
	return behind, err
}

// activate gives operator and gateways certificates that depend on no old key.
func (r *round) activate(ctx context.Context) (obstacles, error) {
	if r.rotation.NextCA != "" {
		secret, err := r.issuerSecret(ctx)
		if err != nil {
			return nil, err
		}
		if found, err := r.installCA(ctx, secret); len(found) > 0 || err != nil {
			return found, err
		}
	}
	issued, found, err := r.replace(ctx, api.CertificateOperator, api.CertificateGateway)
	if len(found) > 0 || err != nil {
		return found, err
	}
	if r.old(r.chainInUse(), r.roots()) {
		if r.eager(r.rotation.Since) {
			r.deps.Engine.Wake()
		}
		return waitFor("the operator has not loaded its new certificate")
	}
	if !r.gateways.current || slices.ContainsFunc(r.gateways.keys, func(k identity.KeyID) bool { return k != issued[api.CertificateGateway] }) {
		return waitFor("the gateways have not loaded their new certificate: the kubelet can take 2 minutes to update a mounted Secret")
	}
	return nil, nil
}

// old reports whether a chain, or one of the roots that has signed it, has a key to retire.
func (r *round) old(chain, roots []*x509.Certificate) bool {
	isOld := func(c *x509.Certificate) bool { return slices.Contains(r.rotation.OldKeys, identity.KeyOf(c)) }
	return len(chain) == 0 || slices.ContainsFunc(chain, isOld) ||
		slices.ContainsFunc(roots, func(root *x509.Certificate) bool { return isOld(root) && identity.Signs(root, chain) })
}

// drain has tunnels and signatures moved off the old keys. Other members get the grace period and no
// more, so that none of them can keep a key alive.
func (r *round) drain(ctx context.Context) (obstacles, error) {
	keys := r.keys()
	keys.Retiring = r.rotation.OldKeys
	behind, err := r.publish(keys)
	if err != nil || r.updates.changed() {
		return behind, err
	}
	if behind = append(behind, r.audience.Drained()...); r.now().Sub(r.rotation.Since) > r.rotation.Grace.Duration {
		behind = nil
	}
	if len(behind) > 0 {
		return behind, nil
	}
	values, err := r.deps.Engine.RenewRetiring(ctx)
	if len(values) > 0 {
		return waitFor("%d values in the policy store are not signed with the new key yet, such as %s", len(values), values[0])
	}
	return nil, err
}

// retire makes every member refuse the old keys.
func (r *round) retire(context.Context) (obstacles, error) {
	keys := r.keys()
	keys.Retiring = nil
	retired := &keys.RetiredCAs
	if r.rotation.Kind == rotation.Leaf {
		retired = &keys.RetiredLeaves
	}
	for _, key := range r.rotation.OldKeys {
		if !slices.Contains(*retired, key) {
			*retired = append(slices.Clone(*retired), key)
		}
	}
	keys.RetiredLeaves = keys.RetiredLeaves[max(0, len(keys.RetiredLeaves)-rotation.MaxRetiredLeaves):]
	keys.Roots = string(rotation.Encode(without(rotation.Certificates([]byte(keys.Roots)), r.rotation.OldKeys...)...))
	behind, err := r.publish(keys)
	if len(behind) > 0 || err != nil || r.rotation.Kind != rotation.Root {
		return behind, err
	}
	if behind = r.audience.LeftRoots(r.rotation.OldKeys); len(behind) == 0 {
		r.updates.value.BothRoots = ""
	}
	return behind, nil
}
