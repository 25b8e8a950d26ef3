package rotation

import (
	"encoding/json"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Kind is what a rotation replaces.
type Kind string

// The kinds of rotations.
const (
	Leaf         Kind = "leaf"
	Intermediate Kind = "intermediate"
	Root         Kind = "root"
	StoreClient  Kind = "store-client"
	StoreCA      Kind = "store-ca"
)

// Kinds lists them all.
func Kinds() []Kind { return []Kind{Leaf, Intermediate, Root, StoreClient, StoreCA} }

// OfStore reports whether the kind concerns the policy store's certificates.
func (k Kind) OfStore() bool { return k == StoreClient || k == StoreCA }

// Phase is how far a rotation has come.
type Phase string

// The phases, in order. A rotation skips those that its kind does not need.
const (
	Requested Phase = "Requested"
	// Publish gives every member the new CA beside the old one.
	Publish Phase = "Publish"
	// Activate replaces the certificates.
	Activate Phase = "Activate"
	// Drain moves tunnels and signatures off the old keys.
	Drain Phase = "Drain"
	// Retire makes every member refuse the old keys.
	Retire Phase = "Retire"

	Done    Phase = "Done"
	Refused Phase = "Refused"
	Aborted Phase = "Aborted"
)

// Ended reports whether nothing more happens in this phase. No rotation at all has ended too.
func (p Phase) Ended() bool { return p == "" || p == Done || p == Refused || p == Aborted }

// Statement is what a cluster says about trust in its registration.
type Statement struct {
	History History `json:"history,omitempty"`
	// Kind and Phase are those of its rotation under way, if any.
	Kind  Kind  `json:"kind,omitempty"`
	Phase Phase `json:"phase,omitempty"`
	// Root is the key of the root that its operator's certificate leads to.
	Root identity.KeyID `json:"root,omitempty"`
	// Receipts answer the other clusters whose rotations are under way.
	Receipts map[federation.ClusterName]Receipt `json:"receipts,omitempty"`
	// StoreRequest is a PEM certificate request for a new key at the built-in store.
	StoreRequest string `json:"storeRequest,omitempty"`
	// Store answers a rotation of the built-in store's CA.
	Store *StoreReceipt `json:"store,omitempty"`
}

// Receipt says what a member's operator and gateways hold of another cluster's keys.
type Receipt struct {
	// Sequence is that of the update in force.
	Sequence uint64 `json:"sequence"`
	// Roots are those trusted for the cluster's trust domain.
	Roots []identity.KeyID `json:"roots"`
	// Static says that no update changes them.
	Static bool `json:"static,omitempty"`
	// Tunnels says that some still depend on a retiring key.
	Tunnels bool `json:"tunnels,omitempty"`
}

// StoreCAsFile is the file beside a store member's ca.crt that holds both CAs while the store's CA is replaced.
const StoreCAsFile = "ca-rotation.crt"

// StoreReceipt says what a member's operator, and the store's member in its cluster, use at the built-in store.
type StoreReceipt struct {
	// CAs are those that both trust.
	CAs []identity.KeyID `json:"cas"`
	// Issuers are the CAs of the certificates that they present.
	Issuers []identity.KeyID `json:"issuers"`
}

// Encode returns the text for federation.Member.Trust.
func (s Statement) Encode() string {
	text, _ := json.Marshal(s) // strings and numbers cannot fail
	return string(text)
}

// ParseStatement reads federation.Member.Trust. It is false for a cluster that takes no part in rotations.
func ParseStatement(text string) (Statement, bool) {
	var s Statement
	if json.Unmarshal([]byte(text), &s) != nil {
		return Statement{}, false
	}
	return s, true
}
