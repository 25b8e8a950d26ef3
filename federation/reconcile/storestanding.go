package reconcile

// A store's sole voter grants its own region leases without anybody else. If that region was lost, the survivors may have
// started another store, and promoted a standby. So a cluster takes no lease from a store that a recovery has replaced,
// and none from a sole voter that was away, until it has heard that there was no recovery.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// storeAbsence is the time without a proof after which the store counts as having been away. No recovery is that fast.
	storeAbsence = 15 * time.Second
	// firstWord is how long a peer's word is waited for before the lack of it is reported.
	firstWord = 3 * time.Second
	// maxMissedRecoveries bounds how far ahead a peer's word may be, so that no member can use up the numbers.
	maxMissedRecoveries = 100
)

// The reasons of a StoreState whose store grants no lease.
const (
	// ReasonRecovered says that the federation has a newer store.
	ReasonRecovered = "Recovered"
	// ReasonUnconfirmed says that it may have one.
	ReasonUnconfirmed = "Unconfirmed"
)

// Recovery is what a cluster's own records say of recoveries.
type Recovery struct {
	// Joined is the last one that a person has made this cluster part of.
	Joined federation.Recovered
	// Hosts are those of Joined and of the earlier ones.
	Hosts []federation.ClusterName
	// Heard is the latest one that this cluster has been told of.
	Heard federation.Recovery
	// Confirmation changes when a person says that there has been none.
	Confirmation string
}

// withHosts adds the hosts of recoveries to a list of authors. The last one is an author before it can sign a charter that
// says so, and each stays one until a charter dismisses it, whatever the settings name.
func (r *Recovery) withHosts(authors []federation.ClusterName, c *federation.Charter) []federation.ClusterName {
	for _, host := range r.Hosts {
		unchartered := host == r.Joined.Host && r.Joined.Follows(c.Recovered.Recovery)
		if len(authors) > 0 && !slices.Contains(authors, host) && (unchartered || slices.Contains(c.Authors, host)) {
			authors = append(slices.Clip(authors), host)
		}
	}
	return authors
}

// storeStanding decides whether the store that this cluster follows may grant it leases.
type storeStanding struct {
	// heard outlives a leader term.
	heard federation.Recovery

	epoch uint64
	// proof is the store's latest in this term. wasAway says that one came more than storeAbsence after the one before.
	proof   time.Duration
	wasAway bool
	// confirmed says that no recovery can have happened. unconfirmed is since when that has been false while the store answers.
	confirmed    bool
	unconfirmed  time.Duration
	confirmation string

	// reason and why are empty while there is nothing to report.
	reason, why string
}

// latest is the last recovery that this cluster knows of.
func (s *storeStanding) latest(r *round) federation.Recovery {
	return s.heard.Or(r.Spec.Recovery.Heard).Or(r.Spec.Recovery.Joined.Recovery).Or(r.stored.Charter.Recovered.Recovery)
}

// replaced says that the federation has left this cluster's store behind.
func (s *storeStanding) replaced() bool { return s.reason == ReasonRecovered }

// grants says whether the store's proofs renew leases.
func (s *storeStanding) grants() bool { return s.confirmed && !s.replaced() }

func (s *storeStanding) update(r *round) {
	if r.Spec == nil {
		*s = storeStanding{}
		return
	}
	followed := r.stored.Charter.Recovered.Recovery // only the store's own content proves which store it is
	for _, told := range r.Peers.Recoveries {
		if told.Number <= followed.Number+maxMissedRecoveries {
			s.heard = s.heard.Or(told)
		}
	}
	if r.Epoch != s.epoch {
		*s = storeStanding{heard: s.heard, epoch: r.Epoch, confirmation: r.Spec.Recovery.Confirmation}
	}
	s.confirm(r)
	s.reason, s.why = "", ""
	latest := s.latest(r)
	switch replaced := r.informed() && latest.Follows(followed); {
	case replaced && latest == r.Spec.Recovery.Joined.Recovery:
		s.reason, s.why = ReasonRecovered, fmt.Sprintf("this cluster is moving to the policy store in %s: if that lasts, run `causewayctl recover` again", latest.Host)
	case replaced:
		s.reason, s.why = ReasonRecovered, fmt.Sprintf("the federation was recovered in %s without this cluster, which serves no service that has an active cluster, "+
			"and routes by what it knew before: add it with `causewayctl recover --context %[1]s %s`", latest.Host, r.self)
	case !s.confirmed && r.now-s.unconfirmed > firstWord:
		witnesses := strings.Join(names(r.witnesses()), ",")
		s.reason, s.why = ReasonUnconfirmed, fmt.Sprintf("the policy store's only member was away, and %s may have recovered the federation meanwhile, so this cluster gets no lease "+
			"until one of them answers. If they are off, and nobody has recovered, run `causewayctl recover --lost %[1]s --context %s`", witnesses, r.self)
	}
}

func (s *storeStanding) confirm(r *round) {
	if s.proof > 0 && r.now-s.proof > storeAbsence {
		s.confirmed, s.wasAway = false, true
	}
	if client := r.Store.Client; client.Synced {
		s.proof = max(s.proof, r.Store.Asked-client.Age, 1)
	}
	if !r.informed() || s.proof == 0 || r.now-s.proof > storeAbsence {
		s.unconfirmed = r.now
		return
	}
	said := s.confirmation != r.Spec.Recovery.Confirmation
	s.confirmation = r.Spec.Recovery.Confirmation
	if s.confirmed = s.confirmed || said || r.heardOfNoRecovery() || !s.wasAway && r.gatewayHasLease(); s.confirmed {
		s.unconfirmed = r.now
	}
}

// gatewayHasLease tells a new leader that the one before had the store a moment ago.
func (r *round) gatewayHasLease() bool {
	for g := range r.Gateways.reporting(r.now) {
		if g.Report.Leased {
			return true
		}
	}
	return false
}

func (r *round) heardOfNoRecovery() bool {
	witnesses := r.witnesses()
	return len(witnesses) == 0 || slices.ContainsFunc(witnesses, func(c federation.ClusterName) bool {
		_, speaks := r.Peers.Recoveries[c]
		return speaks
	})
}

// witnesses are the members that would know of a recovery, if this cluster can be lost together with the whole store.
// Those in its own region may have been lost too, so they count only if there are no others.
func (r *round) witnesses() []federation.ClusterName {
	members := r.stored.Members
	if len(r.Spec.Voters) != 1 || members[r.Spec.Voters[0]].Region != r.Spec.Region {
		return nil
	}
	var near, far []federation.ClusterName
	lost := r.stored.Charter.Recovered.Lost
	for name, m := range members {
		switch {
		case name == r.self || slices.Contains(lost, name):
		case m.Region == r.Spec.Region:
			near = append(near, name)
		default:
			far = append(far, name)
		}
	}
	if len(far) == 0 {
		far = near
	}
	return sortedSet(far)
}

// show completes a View that has its members. It is silent on a missing word while no lease depends on that.
func (s *storeStanding) show(v *View, r *round, leased bool) {
	v.Voters, v.LatestRecovery = r.Spec.Voters, s.latest(r)
	moving := s.replaced() && v.LatestRecovery == r.Spec.Recovery.Joined.Recovery
	if s.replaced() && (!moving || v.Store.Connected) || !s.replaced() && leased { // the connection's own fault says more
		v.Store.Withheld, v.Store.WhyWithheld = s.reason, s.why
	}
	if !v.Store.Connected && !s.replaced() {
		v.Store.Recover = v.recoverCommand(MemberView.Silent)
	}
}
