package schema

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
)

// Endorsements is the kind of exports/<cluster>/endorsement, in which a former author names its last charter. The key
// lies among the exports, which every member may write. KindOf says Exports.
const Endorsements Kind = "endorsement"

// MaxEndorsedRecords bounds the records that one removal lists, so that it fits into a value.
const MaxEndorsedRecords = 2000

// Digest identifies the bytes at a key.
type Digest string

// DigestOf is that of a value with the SHA-256 sum, written at a revision. It is stored, so its text must not change.
func DigestOf(key string, revision uint64, sum [sha256.Size]byte) Digest {
	all := sha256.Sum256(fmt.Appendf(nil, "%s %d %x", key, revision, sum))
	return Digest(base64.RawStdEncoding.EncodeToString(all[:16]))
}

type endorsementValue struct {
	header
	Charter Digest `json:"charter"`
}

// EncodeEndorsement encodes the endorsement of a charter over old, the value that its key holds.
func EncodeEndorsement(charter Digest, old []byte) ([]byte, error) {
	return encodeValue(endorsementValue{header{schemaVersion}, charter}, old)
}

// DecodeEndorsement returns the digest of the endorsed charter.
func DecodeEndorsement(data []byte) (Digest, error) {
	var v endorsementValue
	err := decodeValue(data, &v)
	return v.Charter, err
}
