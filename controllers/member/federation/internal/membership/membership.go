package membership

import (
	"fmt"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Membership is the cluster's State in one reconcile, with the settings and conditions that follow from it.
type Membership struct {
	state     State
	origin    origin
	founder   founder          // set only for a Founder
	roots     []identity.KeyID // those in the founder's record
	admission *admission       // nil until the cluster is admitted
	// attempt says why the cluster could not join. It is empty after a success, or if there was nothing to do.
	attempt finding.Finding
}

// Admitted reports whether the cluster has joined, with a token or with the secret for its entry in spec.members.
func (m Membership) Admitted() bool { return m.state == Newcomer && m.admission != nil }

// AwaitsAdmission reports whether the cluster must stay out of the policy store: it would register
// under a name that nobody has given it.
func (m Membership) AwaitsAdmission() bool {
	return m.state == SecondFounder || m.state == Newcomer && m.admission == nil
}

// Apply adds the membership settings to s. A founder supplies its own, and a newcomer uses those from the cluster that admitted it.
func (m Membership) Apply(s *engine.Settings) {
	switch {
	case m.state == Founder:
		m.founder.apply(s)
	case m.Admitted():
		m.admission.apply(s)
	}
}

// Joined returns the condition Joined. applies is false for a cluster that needs no admission.
func (m Membership) Joined(v *reconcile.View) (joined finding.Finding, applies bool) {
	switch {
	case m.state == Founder || m.state == MemberByTrust:
		return finding.Finding{}, false
	case m.admission == nil:
		return m.attempt, true
	}
	return admissionFinding(m.admission, v, m.attempt), true
}

// admissionFinding returns the condition Joined for a cluster whose join token was accepted. It is True only once the policy
// store has been read.
func admissionFinding(m *admission, v *reconcile.View, token finding.Finding) finding.Finding {
	a, admitted := v.Admissions[v.Self]
	if !admitted {
		switch {
		case token.Reason == api.ReasonInviterUnreachable || token.Reason == api.ReasonNotDeclared || api.JoinRefused(token.Reason): // of a new token
			return token
		case v.SelfRemoved():
			return finding.Removed(v)
		case v.StoreSynced && len(v.Members) > 0:
			return finding.False(api.ReasonNotAdmitted, fmt.Sprintf(
				"the policy store holds no admission of this cluster by an author: check spec.authority.authors; if %s has withdrawn it, put a new token into the Secret", m.Inviter))
		}
		return finding.Pending(fmt.Sprintf("cluster %s has accepted the token; waits for the policy store: see the condition PolicyStoreReady", m.Inviter))
	}
	message := fmt.Sprintf("cluster %s has admitted this cluster in region %s", a.Author, a.Location.Region)
	return finding.True(api.ReasonAdmitted, message)
}
