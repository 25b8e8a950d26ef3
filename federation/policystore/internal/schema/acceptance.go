package schema

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxAcceptances bounds how many acceptances are remembered; the oldest are dropped first.
const maxAcceptances = 16

// Acceptance records that an administrator has accepted a restored or replaced store.
type Acceptance struct {
	header
	// StoreID is the etcd cluster's ID, in decimal.
	StoreID string `json:"storeID"`
	// Revision is the store's when it was accepted.
	Revision uint64 `json:"revision"`
	// Nonce identifies this acceptance, and Earlier those before it in this store's history.
	Nonce   string   `json:"nonce"`
	Earlier []string `json:"earlier"`
	// Seed is nil unless the store was filled from a saved copy. It is always written: encodeValue keeps fields that are left out.
	Seed *Seed `json:"seed"`
}

// Seed describes the saved copy with which a recovery has filled a store.
type Seed struct {
	// StoreID and Revision say which state of the old store the copy has.
	StoreID  uint64 `json:"storeID,string"`
	Revision uint64 `json:"revision"`
	// Absent are the members that nobody waits for.
	Absent []federation.ClusterName `json:"absent"`
}

// EncodeAcceptance encodes an acceptance over old, the value that its key holds.
func EncodeAcceptance(a Acceptance, old []byte) ([]byte, error) {
	a.header = header{schemaVersion}
	return encodeValue(a, old)
}

// DecodeAcceptance returns nil for a value that cannot be read.
func DecodeAcceptance(value []byte) *Acceptance {
	var a Acceptance
	if err := decodeValue(value, &a); err != nil {
		return nil
	}
	return &a
}

// History returns the known nonces followed by those of a that they lack. It never returns
// nil; a may be nil.
func (a *Acceptance) History(known []string) []string {
	all := append([]string{}, known...)
	if a != nil {
		for _, n := range append(slices.Clone(a.Earlier), a.Nonce) {
			if !slices.Contains(all, n) {
				all = append(all, n)
			}
		}
	}
	return all[max(0, len(all)-maxAcceptances):]
}
