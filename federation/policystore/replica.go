package policystore

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// item is a key-value pair of the store, whichever library it comes from.
type item struct {
	key      string
	value    []byte
	revision uint64
}

// replica is the pure core: the values as last read well, key by key.
type replica struct {
	keys     schema.Keys
	verifier *signature.Verifier
	held     map[string]held
	members  *shelf[federation.Member]
	exports  *shelf[federation.Export]
	policies *shelf[*federation.Policy]
	drains   *shelf[federation.Drain]
	rollouts *shelf[federation.Rollout]
	presence *shelf[federation.Presence]
	drills   *shelf[federation.Drill]
	runs     *shelf[federation.DrillRun]
	raw      map[string]item  // of what is not presence
	shares   map[string]share // of raw, by payer
	last     State            // what state has returned

	exportRules *shelf[federation.ExportRules]
	shared      *sharedAccess

	inherited      *shelf[*federation.Policy]
	inheritedRules *shelf[federation.ExportRules]
	charters       map[string]charterRecord // by key
	retired        []federation.Incarnation // by the charter in force

	admissions map[string]federation.Admission                 // by key; they reach the engine through Deps.Admit
	inForce    map[federation.ClusterName]federation.Admission // what that last returned

	removals map[string]removalRecord        // by key
	removed  *removedSet                     // those that were accepted
	enrolled map[federation.ClusterName]bool // by noteCredentials

	endorsedCharters map[string]schema.Digest // by the endorsement's key
	endorsedRecords  map[schema.Digest]bool   // it only grows, as removed does
}

// held is what we know of a value beside its content.
type held struct {
	sum [sha256.Size]byte // of its bytes
	signature.Origin
}

func newReplica(k schema.Keys, v *signature.Verifier) *replica {
	return &replica{
		keys: k, verifier: v, held: map[string]held{}, admissions: map[string]federation.Admission{},
		removals: map[string]removalRecord{}, removed: &removedSet{}, enrolled: map[federation.ClusterName]bool{},
		endorsedCharters: map[string]schema.Digest{}, endorsedRecords: map[schema.Digest]bool{},
		charters: map[string]charterRecord{}, inherited: newShelf[*federation.Policy](), inheritedRules: newShelf[federation.ExportRules](),
		members: newShelf[federation.Member](), exports: newShelf[federation.Export](),
		policies: newShelf[*federation.Policy](), rollouts: newShelf[federation.Rollout](),
		drains: newShelf[federation.Drain](), exportRules: newShelf[federation.ExportRules](), shared: newSharedAccess(k),
		presence: newShelf[federation.Presence](), drills: newShelf[federation.Drill](), runs: newShelf[federation.DrillRun](), raw: map[string]item{}, shares: map[string]share{},
	}
}

// opened is a value on its way in: who has said what, or why it is refused.
type opened struct {
	item
	held
	at      schema.Ref
	content []byte // without its signature
	err     error
}

// open looks at a value and changes nothing.
func (r *replica) open(i item) opened {
	o := opened{item: i, held: held{sum: sha256.Sum256(i.value)}}
	if o.at, o.err = r.keys.Parse(i.key); o.err != nil {
		return o
	}
	if h, ok := r.held[i.key]; ok && h.sum == o.sum {
		o.held = h
	}
	if o.content, o.err = r.verifier.Verify(i.key, o.at, i.value, &o.Origin); o.err != nil {
		return r.openEndorsed(o)
	}
	return o
}

// put takes in a value; an error leaves the last good one of its key in place.
func (r *replica) put(o opened) error {
	if errors.Is(o.err, schema.ErrUnknownKey) || r.ofRemoved(o.at) {
		return nil
	}
	if o.err != nil {
		return o.err
	}
	if err := r.domain(o); err != nil {
		return err
	}
	if was, ok := r.raw[o.key]; ok && was.revision == o.revision && r.held[o.key].sum == o.sum {
		r.held[o.key] = o.held
		return nil // a full read brings most values as they were: nothing is new to anybody
	}
	if err := r.affords(o); err != nil {
		return err
	}
	switch o.at.Kind {
	case schema.Members:
		m, err := schema.DecodeMember(o.at, o.content)
		if err != nil {
			return err
		}
		if old, ok := r.members.values[o.key]; !ok || old.TrustDomain != m.TrustDomain {
			r.evict(m)
		}
		r.members.put(o.key, m)
	case schema.Exports:
		e, err := schema.DecodeExport(o.at, o.content)
		if err != nil {
			return err
		}
		r.exports.put(o.key, e)
	case schema.SharedAccess:
		s, err := schema.DecodeSharedAccess(o.at, o.content)
		if err != nil {
			return err
		}
		r.shared.put(o.key, s)
	case schema.AccessPolicies:
		policies, err := schema.DecodeAccessPolicies(o.content)
		if err != nil {
			return err
		}
		r.shared.putPolicies(o.key, policies)
	case schema.Policies:
		p, err := schema.DecodePolicy(o.at, o.content, o.revision)
		if err != nil {
			return err
		}
		r.policies.put(o.key, &p)
	case schema.ExportRules:
		if err := r.putExportRules(o); err != nil {
			return err
		}
	case schema.Drains:
		d, err := schema.DecodeDrain(o.at, o.content, o.revision)
		if err != nil {
			return err
		}
		r.drains.put(o.key, d)
	case schema.Rollouts:
		v, err := schema.DecodeRollout(o.at, o.content, o.revision)
		if err != nil {
			return err
		}
		r.rollouts.put(o.key, v)
	case schema.Drills:
		d, err := schema.DecodeDrill(o.at, o.content, o.revision)
		if err != nil {
			return err
		}
		r.drills.put(o.key, d)
	case schema.DrillRuns:
		d, err := schema.DecodeDrillRun(o.at, o.content, o.revision)
		if err != nil {
			return err
		}
		r.runs.put(o.key, d)
	case schema.Admissions:
		if err := r.putAdmission(o); err != nil {
			return err
		}
	case schema.Removals:
		if err := r.putRemoval(o); err != nil {
			return err
		}
	case schema.Charters:
		if err := r.putCharter(o); err != nil {
			return err
		}
	case schema.Endorsements:
		d, err := schema.DecodeEndorsement(o.content)
		if err != nil {
			return err
		}
		r.endorsedCharters[o.key] = d
	case schema.Inherited:
		if err := r.putInherited(o); err != nil {
			return err
		}
	case schema.Presence:
		p, err := schema.DecodePresence(o.at, o.content)
		if err != nil {
			return err
		}
		r.presence.put(o.key, p)
	}
	r.held[o.key] = o.held
	if o.at.Kind != schema.Presence {
		r.hold(o.at, o.key, &o.item)
	}
	return nil
}

func (r *replica) remove(key string) {
	delete(r.held, key)
	r.release(key)
	r.members.drop(key)
	r.exports.drop(key)
	r.shared.drop(key)
	r.policies.drop(key)
	r.exportRules.drop(key)
	r.drains.drop(key)
	r.rollouts.drop(key)
	r.presence.drop(key)
	r.drills.drop(key)
	r.runs.drop(key)
	delete(r.admissions, key)
	delete(r.removals, key)
	delete(r.charters, key)
	delete(r.endorsedCharters, key)
	r.inherited.drop(key)
	r.inheritedRules.drop(key)
}

// retain removes what a full read no longer lists.
func (r *replica) retain(listed map[string]bool) {
	maps.DeleteFunc(r.held, func(key string, _ held) bool { return !listed[key] })
	for key := range r.raw {
		if !listed[key] {
			r.release(key)
		}
	}
	r.members.retain(listed)
	r.exports.retain(listed)
	r.shared.retain(listed)
	r.policies.retain(listed)
	r.exportRules.retain(listed)
	r.drains.retain(listed)
	r.rollouts.retain(listed)
	r.presence.retain(listed)
	r.drills.retain(listed)
	r.runs.retain(listed)
	r.inherited.retain(listed)
	r.inheritedRules.retain(listed)
	maps.DeleteFunc(r.endorsedCharters, func(key string, _ schema.Digest) bool { return !listed[key] })
	maps.DeleteFunc(r.charters, func(key string, _ charterRecord) bool { return !listed[key] })
	maps.DeleteFunc(r.admissions, func(key string, _ federation.Admission) bool { return !listed[key] })
	maps.DeleteFunc(r.removals, func(key string, _ removalRecord) bool { return !listed[key] })
}

// undate forgets when what we hold was changed, as that was in another store: of what is refused
// or left out of this one, the last good value stays, and proves nothing against it.
func (r *replica) undate() {
	for key, held := range r.raw {
		held.revision = 0
		r.raw[key] = held
	}
}

// state is an immutable picture. It shares what has not changed with the one before it,
// and the slices inside values with the replica, which never changes them in place.
func (r *replica) state(revision uint64) State {
	r.last = State{
		Members: indexed(r.last.Members, r.members, func(m federation.Member) federation.ClusterName { return m.Name }),
		Exports: r.offers(), SharedAccess: r.shared.byService(r.last.SharedAccess), SpareAccessKeys: r.shared.spareKeys(),
		Policies: r.inOrder(), ExportRules: r.rulesByAuthor(),
		Drains:   r.drained(),
		Rollouts: indexed(r.last.Rollouts, r.rollouts, func(o federation.Rollout) federation.PolicyID { return o.Policy }),
		Presence: indexed(r.last.Presence, r.presence, func(p federation.Presence) federation.ClusterName { return p.Cluster }),
		Drills:   r.asked(), DrillRuns: indexed(r.last.DrillRuns, r.runs, func(d federation.DrillRun) string { return d.Name }),
		Inherited: byKey(r.last.Inherited, r.inherited), InheritedRules: byKey(r.last.InheritedRules, r.inheritedRules),
		Revision: revision,
	}
	return r.last
}

func (r *replica) asked() []federation.Drill {
	gone, fresh := r.drills.changes()
	if len(gone)+len(fresh) == 0 {
		return r.last.Drills
	}
	return merged(r.last.Drills, gone, fresh, func(a, b federation.Drill) int {
		return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Name, b.Name))
	})
}

func (r *replica) inOrder() []*federation.Policy {
	gone, fresh := r.policies.changes()
	if len(gone)+len(fresh) == 0 {
		return r.last.Policies
	}
	return merged(r.last.Policies, gone, fresh, func(a, b *federation.Policy) int {
		if c := cmp.Compare(a.Order, b.Order); c != 0 {
			return c
		}
		return cmp.Compare(a.ID.String(), b.ID.String()) // hardly ever: an order is given once
	})
}

// offers are the exports, each service's in their order.
func (r *replica) offers() map[federation.ServiceName][]federation.Export {
	return grouped(r.last.Exports, r.exports, func(e federation.Export) federation.ServiceName { return e.Service }, func(a, b federation.Export) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Cluster, b.Cluster))
	})
}

// drained are the drains, by ID.
func (r *replica) drained() []federation.Drain {
	gone, fresh := r.drains.changes()
	if len(gone)+len(fresh) == 0 {
		return r.last.Drains
	}
	return slices.SortedFunc(maps.Values(r.drains.values), func(a, b federation.Drain) int {
		return cmp.Or(cmp.Compare(a.ID.Origin, b.ID.Origin), cmp.Compare(a.ID.Name, b.ID.Name))
	})
}

func (r *replica) putExportRules(o opened) error {
	rules, err := schema.DecodeExportRules(o.at, o.content)
	if err == nil {
		r.exportRules.put(o.key, rules)
	}
	return err
}

// rulesByAuthor is State.ExportRules.
func (r *replica) rulesByAuthor() []federation.ExportRules {
	gone, fresh := r.exportRules.changes()
	if len(gone)+len(fresh) == 0 {
		return r.last.ExportRules
	}
	return merged(r.last.ExportRules, gone, fresh, func(a, b federation.ExportRules) int { return cmp.Compare(a.Author, b.Author) })
}

// putCharter takes in a record. It must be signed even where other values need not be.
func (r *replica) putCharter(o opened) error {
	if o.Author == nil {
		return signature.ErrUnsigned
	}
	charter, err := schema.DecodeCharter(o.Author.Federation, o.content)
	if err == nil {
		r.charters[o.key] = charterRecord{charter, o.at.Cluster, o.revision}
	}
	return err
}

// putInherited takes in an heir's copy. It must be signed even where other values need not be.
func (r *replica) putInherited(o opened) error {
	if o.Author == nil {
		return signature.ErrUnsigned
	}
	original := schema.Ref{Cluster: o.at.Origin, Namespace: o.at.Namespace, Name: o.at.Name}
	if o.key == r.keys.Inherited(o.at.Cluster, federation.ExportRulesOf(o.at.Origin)) {
		rules, err := schema.DecodeExportRules(original, o.content)
		if rules.Heir = o.at.Cluster; err == nil {
			r.inheritedRules.put(o.key, rules)
		}
		return err
	}
	p, err := schema.DecodePolicy(original, o.content, o.revision)
	if p.Heir, p.Rollout = o.at.Cluster, nil; err == nil {
		r.inherited.put(o.key, &p)
	}
	return err
}

// putRemoval takes in a record. It must be signed even where other values need not be.
func (r *replica) putRemoval(o opened) error {
	if o.Author == nil {
		return signature.ErrUnsigned
	}
	removal, err := schema.DecodeRemoval(o.at, o.content)
	if err == nil {
		r.removals[o.key] = removalRecord{removal, o.revision, schema.EndorsedRecords(o.content)}
	}
	return err
}

// ofRemoved reports whether a key belongs to a removed cluster. Such a key is as good as absent.
func (r *replica) ofRemoved(at schema.Ref) bool {
	return !at.Kind.Coordinated() && r.removed.has(at.Cluster)
}

// outlivesSigner reports whether a value stays although its signer is removed. The records of rollouts and
// drills do, until the next coordinator signs them: without them every policy would go back one version.
func (r *replica) outlivesSigner(key string, h held) bool {
	return r.keys.KindOf(key).Coordinated() && r.removed.has(h.Author.Cluster)
}

// openEndorsed accepts a value whose signature was refused, if it is endorsed.
func (r *replica) openEndorsed(o opened) opened {
	switch endorsement := r.keys.Endorsement(o.at.Cluster); {
	case o.at.Kind == schema.Charters && r.endorsedCharters[endorsement] == charterDigest(o.item):
		o.Origin = signature.Origin{Author: r.held[endorsement].Author}
	case o.at.Kind.Coordinated() && r.endorsedRecords[recordDigest(o.item)] && r.removed.has(coordinatorOf(r.keys, o.item)):
		o.Origin = signature.Origin{}
	default:
		return o
	}
	o.content, o.err = signature.Content(o.value)
	return o
}

// endorseSaved keeps the records that an earlier process has accepted before their signer's removal. A stored
// removal may list none.
func (r *replica) endorseSaved(items []item) {
	for _, i := range items {
		if r.removed.has(coordinatorOf(r.keys, i)) {
			r.endorsedRecords[recordDigest(i)] = true
		}
	}
}

var errAdmissionChanged = errors.New("an admission cannot be changed or replaced")

// putAdmission takes in an admission. It must be signed even where other values need not be.
func (r *replica) putAdmission(o opened) error {
	if o.Author == nil {
		return signature.ErrUnsigned
	}
	a, err := schema.DecodeAdmission(o.at, o.content)
	if err != nil {
		return err
	}
	a.AuthorDomain, a.Revision = o.Author.TrustDomain, o.revision
	old, held := r.admissions[o.key]
	if old.AuthorDomain, old.Revision = a.AuthorDomain, a.Revision; held && old != a || r.outranked(a) {
		return errAdmissionChanged
	}
	r.admissions[o.key] = a
	return nil
}

// outranked reports whether another admission of the same cluster is in force. Such a rival is not
// even held: the one in force gets a later revision whenever it is signed again or repaired. An heir's
// copy is no rival, and neither is one that the charter has retired.
func (r *replica) outranked(a federation.Admission) bool {
	inForce, stands := r.admissions[r.keys.Admission(r.inForce[a.Cluster])]
	return stands && !slices.Contains(r.retired, a.Incarnation()) && (inForce.Anchor() != a.Anchor() || inForce.TrustDomain != a.TrustDomain)
}

var errShare = fmt.Errorf("its author has more than %d keys or %d MiB in the store", maxShareKeys, maxShareBytes>>20)

func (r *replica) census() *census {
	return &census{replica: r, listed: map[string]bool{}, fresh: map[string]share{}, left: map[string]int{}}
}

// hold keeps a value as it is in the store; nil is none.
func (r *replica) hold(at schema.Ref, key string, now *item) {
	var was *item
	if i, ok := r.raw[key]; ok {
		was = &i
	}
	r.shares[payerOf(at)] = r.shares[payerOf(at)].with(now, was)
	if now == nil {
		delete(r.raw, key)
		return
	}
	r.raw[key] = *now
}

func (r *replica) release(key string) {
	if at, err := r.keys.Parse(key); err == nil {
		r.hold(at, key, nil)
	}
}

// affords says whether there is room for a value of its author's.
func (r *replica) affords(o opened) error {
	if o.at.Kind == schema.Members || o.at.Kind == schema.Presence {
		return nil
	}
	var was *item
	if i, ok := r.raw[o.key]; ok {
		was = &i
	}
	have := r.shares[payerOf(o.at)]
	if have.with(&o.item, was).exceeds(have) {
		return errShare
	}
	return nil
}
