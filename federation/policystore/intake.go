package policystore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// errTrust: other authors may be trusted now than were when all was read.
var errTrust = errors.New("trust has changed")

// refusals are the reasons for which a value is refused, as the metric names them, and
// what a person can do about it.
var refusals = []struct {
	err            error
	reason, advice string
}{
	{signature.ErrUnsigned, "unsigned", "every operator signs its values, so find out who else can write to the policy store"},
	{signature.ErrMismatch, "seal", "the value was changed after it was signed: check who can write to the store, and have its author publish it again"},
	{signature.ErrUntrusted, "untrusted", "if its author belongs to the federation, add the author's CA to trustBundles"},
	{signature.ErrWrongAuthor, "author", "find out who can write to the store, and delete the key if its owner has not written it"},
	{errAdmissionChanged, "author", "find out who has changed the admission; to give a cluster another root or location, let it leave and join again"},
	{errShare, "share", "delete the author's excess keys; the remaining ones are accepted at the next full read"},
}

func refusalOf(err error) (reason, advice string) {
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			return r.reason, r.advice
		}
	}
	return "malformed", "upgrade this cluster if the author runs a newer version, otherwise have the author publish it again"
}

// take takes in a value or counts why it can't.
func (m *mirror) take(o opened) {
	switch o.key {
	case m.keys.Order():
		return
	case m.keys.Accepted():
		m.history.sawAcceptance(schema.DecodeAcceptance(o.value))
		return
	}
	err := m.replica.put(o)
	if err == nil {
		delete(m.refused, o.key)
		if o.at.Kind == schema.Drains && !m.replica.ofRemoved(o.at) {
			m.sight(o.key, o.revision)
		}
		return
	}
	m.notice(o, err)
	reason, advice := refusalOf(err)
	m.metrics.refused.WithLabelValues(reason).Inc()
	limit := maxRefused
	if o.at.Kind == schema.Policies || o.at.Kind == schema.Rollouts { // State.Refused names them
		limit *= 2
	}
	was, known := m.refused[o.key]
	if !known && len(m.refused) >= limit {
		return // so many were told
	}
	now := refusal{revision: o.revision, why: err.Error(), untrusted: errors.Is(err, signature.ErrUntrusted)}
	if now.untrusted && o.at.Kind == schema.Members {
		now.trust = schema.UnverifiedTrust(o.value)
	}
	m.refused[o.key] = now
	if was.revision == o.revision {
		return
	}
	m.log.Warn("refusing a value of the policy store; the last good one stays in force", "key", o.key, "revision", o.revision, "reason", reason, "error", err, "advice", advice)
}

// leftOut tells of what a full read has not even gathered.
func (m *mirror) leftOut(found *census) {
	for payer, count := range found.left {
		reason, advice := refusalOf(errShare)
		m.metrics.refused.WithLabelValues(reason).Add(float64(count))
		m.log.Warn("ignoring values in the policy store that exceed their author's limit", "of", payer, "count", count, "reason", reason, "error", errShare, "advice", advice)
	}
}

// refusal is of a value as it stood at a revision.
type refusal struct {
	revision uint64
	why      string
	// untrusted: its author's certificate is not from a CA that we trust.
	untrusted bool
	// trust is the statement in an untrusted registration.
	trust string
}

// unverifiedTrust is State.UnverifiedTrust, for State.UntrustedMembers.
func (m *mirror) unverifiedTrust(untrusted map[federation.ClusterName]string) map[federation.ClusterName]string {
	var out map[federation.ClusterName]string
	for cluster := range untrusted {
		if text := m.refused[m.keys.Member(cluster)].trust; text != "" {
			if out == nil {
				out = map[federation.ClusterName]string{}
			}
			out[cluster] = text
		}
	}
	return out
}

// untrustedMembers is State.UntrustedMembers.
func (m *mirror) untrustedMembers() map[federation.ClusterName]string {
	var out map[federation.ClusterName]string
	for key, r := range m.refused {
		if !r.untrusted {
			continue
		}
		if at, err := m.keys.Parse(key); err == nil && at.Kind == schema.Members && at.Cluster != m.cluster {
			if out == nil {
				out = map[federation.ClusterName]string{}
			}
			out[at.Cluster] = r.why
		}
	}
	return out
}

// refusals is State.Refused.
func (m *mirror) refusals() map[federation.PolicyID]Refused {
	if len(m.refused) == 0 {
		return nil
	}
	out := map[federation.PolicyID]Refused{}
	for key, r := range m.refused {
		at, err := m.keys.Parse(key)
		if err != nil || at.Kind != schema.Policies && at.Kind != schema.Rollouts {
			continue
		}
		id, record := federation.PolicyID{Origin: at.Cluster, Namespace: at.Namespace, Name: at.Name}, at.Kind == schema.Rollouts
		if _, both := out[id]; !both || !record { // the policy's own says more
			out[id] = Refused{record, r.why, r.revision}
		}
	}
	return out
}

// drop forgets a key that the store has deleted.
func (m *mirror) drop(key string) {
	m.replica.remove(key)
	delete(m.refused, key)
	delete(m.sightings, key)
}

// lookAgain is called before a full read: nobody is trusted any more because he once
// was. changed is closed when all has to be read again for that.
func (m *mirror) lookAgain() (changed <-chan struct{}) {
	if m.trustChanged != nil {
		changed = m.trustChanged()
	}
	m.replica.verifier.Forget()
	return changed
}

// takeAll turns the replica into what a full read has listed. Registrations come first:
// they say in which trust domain the rest must be signed.
func (m *mirror) takeAll(listed map[string]bool, items []item) {
	m.replica.retain(listed)
	maps.DeleteFunc(m.refused, func(key string, _ refusal) bool { return !listed[key] })
	maps.DeleteFunc(m.sightings, func(key string, _ sighting) bool { return !listed[key] })
	clear(m.replica.enrolled)
	for key := range listed {
		m.noteCredentials(key, true)
	}
	m.replica.distrust()
	m.admitAll(items)
	all := m.replica.openAll(items)
	for _, members := range []bool{true, false} {
		for _, o := range all {
			if (o.at.Kind == schema.Members) == members {
				m.take(o)
			}
		}
	}
}

// openAll opens values on all processors: verifying a signature takes longer than
// everything else together.
func (r *replica) openAll(items []item) []opened {
	out := make([]opened, len(items))
	n := max(1, min(runtime.GOMAXPROCS(0), len(items)))
	var workers sync.WaitGroup
	for w := range n {
		workers.Go(func() {
			for i := w; i < len(items); i += n {
				out[i] = r.open(items[i])
			}
		})
	}
	workers.Wait()
	return out
}

// distrust drops what authors have written who are not trusted any more.
func (r *replica) distrust() {
	judged := map[[sha256.Size]byte]bool{}
	for key, h := range r.held {
		if h.Author == nil || r.outlivesSigner(key, h) {
			continue
		}
		trusted, known := judged[h.Author.Fingerprint()]
		if !known {
			trusted = r.verifier.Trusts(h.Author)
			judged[h.Author.Fingerprint()] = trusted
		}
		if !trusted {
			r.remove(key)
		}
	}
}

// domain says whether a value was signed in the trust domain of its author's
// registration. A registration names that domain itself. Of a cluster that is not
// registered, any domain that we trust will do, until it is.
func (r *replica) domain(o opened) error {
	if o.Author == nil {
		return nil
	}
	m, ok := r.members.values[r.keys.Member(o.Author.Cluster)]
	if o.at.Kind == schema.Members {
		var err error
		if m, err = schema.DecodeMember(o.at, o.content); err != nil {
			return err
		}
		ok = true
	}
	if ok && m.TrustDomain != o.Author.TrustDomain {
		return fmt.Errorf("%w: it was signed by %s, and cluster %q is of trust domain %q", signature.ErrWrongAuthor, o.Author.ID, o.Author.Cluster, m.TrustDomain)
	}
	return nil
}

// evict drops what was signed in a cluster's name, but not in its trust domain, before it
// registered.
func (r *replica) evict(m federation.Member) {
	for key, h := range r.held {
		if h.Author != nil && h.Author.Cluster == m.Name && h.Author.TrustDomain != m.TrustDomain && key != r.keys.Member(m.Name) {
			r.remove(key)
		}
	}
}

// notice asks for a value of ours to be repaired if another's stands in its place, or one that
// nobody can read: readers that never saw the good one have none, and we ourselves would not
// publish again what we hold. One whose authority we do not trust yet, or that a later version has
// written, may be another leader's of ours, and stays. So does one that is our own, and that
// exceeds our share.
func (m *mirror) notice(o opened, err error) {
	if o.at.Cluster != m.cluster || o.at.Kind == schema.Rollouts || o.at.Kind == schema.Presence ||
		errors.Is(err, signature.ErrUntrusted) || errors.Is(err, schema.ErrVersion) || errors.Is(err, errShare) {
		return
	}
	good, held := m.replica.raw[o.key]
	if !held {
		return // it is published again as if it were new
	}
	select {
	case m.damage <- damaged{o.key, good.value, o.revision}:
	default:
	}
}
