package policystore

import (
	"context"
	"crypto/tls"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// Register writes our registration. ErrNameTaken if another cluster holds the name.
func (s *Store) Register(ctx context.Context, m federation.Member) error {
	return s.writer.register(ctx, m)
}

// Unregister removes our registration, exports, drains and drills, all at once. Our policies stay in
// force for another author to inherit, unless no other member is left. It touches nothing if another
// cluster holds the name. A cluster that may not author any more leaves without what it has authored.
// Afterwards nothing is published until Register is called, not even by a call that was under way.
func (s *Store) Unregister(ctx context.Context) error {
	return s.writer.unregister(ctx)
}

// PutExport publishes an export of this cluster and returns it with its Order and Created as
// the store has them: both are given once, by Created, at the first publication. An equal
// one is not written again.
func (s *Store) PutExport(ctx context.Context, e federation.Export) (federation.Export, error) {
	return s.writer.putExport(ctx, e)
}

// DeleteExport withdraws an export of this cluster; one that is not there is no error.
func (s *Store) DeleteExport(ctx context.Context, name federation.ServiceName) error {
	return s.writer.deleteExport(ctx, name)
}

// PutPolicy publishes a policy that this cluster authors and returns it as the store
// holds it then: with its Order, Revision and History, which are the store's to keep. An
// equal one is not written again. A version that asks what the last one asked stays
// that one, by its generation. It is ErrStale if it would overwrite a later promotion, or
// give another author's number to a second cluster.
func (s *Store) PutPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	return s.writer.putPolicy(ctx, p)
}

// DeletePolicy withdraws a policy that this cluster authored; one that is not
// there is no error. Here and in PutPolicy, a fence that must outlive the policy is kept
// under federation.KeptFenceOf, in the same transaction. A kept fence stays while it is needed.
func (s *Store) DeletePolicy(ctx context.Context, id federation.PolicyID) error {
	return s.writer.deletePolicy(ctx, id)
}

// PutDrain publishes a drain that this cluster asks for and returns it with its Revision.
// An equal one is not written again. known is the ContentRevision of the State that it was
// decided from: where somebody has asked for a drain since it is ErrStale, for the two
// together may leave nobody. 0 takes the store as it is.
func (s *Store) PutDrain(ctx context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	return s.writer.putDrain(ctx, d, known)
}

// DeleteDrain ends a drain that this cluster asked for; one that is not there is no error.
func (s *Store) DeleteDrain(ctx context.Context, id federation.PolicyID) error {
	return s.writer.deleteDrain(ctx, id)
}

// PutDrill publishes a drill that this cluster asks for. An equal one is not written
// again.
func (s *Store) PutDrill(ctx context.Context, d federation.Drill) error {
	return s.writer.putDrill(ctx, d)
}

// DeleteDrill withdraws a drill of this cluster; one that is not there is no error. A run
// that is under way and that nobody else asks for ends.
func (s *Store) DeleteDrill(ctx context.Context, name string) error {
	return s.writer.deleteDrill(ctx, name)
}

// SetPresence says which revision the route table stands for, and how calls fare, for
// others to see in State.Presence. The engine calls it, as often as it likes: it never
// blocks, and writes follow each other by 500 ms at least, the last call winning; mere
// figures of drills wait for 3 s, or for the next lease renewal. A
// revision beyond the last ContentRevision is told as that one: else each presence would
// be news that all others apply and tell of in turn. Nobody may change p afterwards.
func (s *Store) SetPresence(p federation.Presence) {
	s.presence.set(p)
}

// Lead campaigns in the election of a name and calls do while this client leads, one
// call at a time. The context of do ends with ctx, when the lease of the leader is lost
// (Config.ElectionTTL after the store's last answer), when a write finds another leader,
// and when Run ends; do must return then. Afterwards, or when do returns by itself, it
// campaigns again. It returns when ctx ends, or with an error for a name that can't be
// part of a key. Whoever coordinates something for the federation calls it, beside Run.
// Records of earlier leaders that lie under other authorities than ours are signed again
// meanwhile, in our name: those may leave the bundles together with who wrote them.
//
// The old leader may believe to lead for a moment while the new one does already: what
// it does elsewhere than by Leadership must bear that.
func (s *Store) Lead(ctx context.Context, name string, do func(context.Context, Leadership)) error {
	return s.elector.lead(ctx, name, do)
}

// Seal signs content for a key, as a value must be signed for readers to accept it. content is
// canonical JSON without a signature. It serves programs that write values themselves, and tests.
func Seal(cert *tls.Certificate, key string, content []byte) ([]byte, error) {
	return signature.Sign(cert, key, content)
}
