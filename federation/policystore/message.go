package policystore

import (
	"errors"
	"fmt"
	"time"
)

// The messages of a Status end up in conditions. Each names the cause, the effect and the remedy.

// lostMessage describes the explained error that has ended a session.
func (h *health) lostMessage(err error) string {
	switch reasonOf(err) {
	case Untrusted:
		return fmt.Sprintf("TLS verification with the policy store at %s failed (%v). Check that the CA given for the store has signed its certificate, that the certificate names this address, and that this cluster's client certificate comes from a CA that the store trusts.", h.addresses, err)
	case Forbidden:
		return fmt.Sprintf("The policy store at %s denies this cluster access (%v). Give the store's user of cluster %s read access to the federation's prefix and write access to its own keys.", h.addresses, err, h.cluster)
	case Rewound:
		return h.rewoundMessage(err)
	case NoSpace:
		return h.noSpaceMessage()
	}
	return fmt.Sprintf("The policy store at %s does not answer (%v). Routing continues with the last known data, but a service with an active cluster stops when its lease ends; changes wait. Check that it runs, that a quorum of its members is up, and that this address can be reached from here.", h.addresses, err)
}

func (h *health) silentMessage(silence time.Duration) string {
	return fmt.Sprintf("The policy store at %s has not confirmed for %s that this cluster's copy is current. Routing continues with the last known data, but a service with an active cluster stops when its lease ends; changes wait. Check that a quorum of its members is up, that they are not overloaded, and that the network to them works.", h.addresses, silence.Round(100*time.Millisecond))
}

func (h *health) rewoundMessage(err error) string {
	cause := err.Error()
	if r, ok := errors.AsType[*rewoundError](err); ok {
		cause = fmt.Sprintf("%s: expected store %d at revision %d, found store %d at revision %d", r.why, r.known.id, r.known.revision, r.got.id, r.got.revision)
	}
	return fmt.Sprintf("The policy store at %s was replaced or restored from a backup (%s), so its data may be older than what is in force. This cluster neither reads nor writes it, and routing continues with the last known data, but a service with an active cluster stops when its lease ends. Bring the original store back; or check that this is the backup you want, and accept it with: causewayctl store accept", h.addresses, cause)
}

func (h *health) refillingMessage() string {
	return fmt.Sprintf("The policy store at %s was replaced or restored from a backup, and has been accepted. This cluster waits up to %s for the others to write their data back, and routing continues with the last known data, except for services with an active cluster.", h.addresses, refillTimeout)
}

func (h *health) noSpaceMessage() string {
	return fmt.Sprintf("The policy store at %s has used up its quota and takes no writes; reading and routing continue, changes wait. Run `causewayctl store reclaim`: it frees space and disarms the alarm, or says what fills the store.", h.addresses)
}
