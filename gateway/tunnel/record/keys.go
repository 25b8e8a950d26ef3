package record

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"hash"
)

const (
	headerLen = 5
	// maxPlain is the most plaintext that a record may have.
	maxPlain = 16 << 10
	// tagLen is what AES-GCM adds, and sealedLen what sealing adds to a whole record: the
	// header, the inner content type and the tag.
	tagLen    = 16
	sealedLen = headerLen + 1 + tagLen
	// rekeyAfter is the number of records after which a key is replaced, below the 2^24.5
	// that RFC 8446, section 5.5, allows AES-GCM.
	rekeyAfter = 1 << 23
)

// The content types of records.
const (
	typeAlert       = 21
	typeHandshake   = 22
	typeApplication = 23
)

// suite is how a cipher suite derives and seals.
type suite struct {
	hash   func() hash.Hash
	keyLen int
}

func suiteOf(id uint16) (suite, bool) {
	switch id {
	case tls.TLS_AES_128_GCM_SHA256:
		return suite{sha256.New, 16}, true
	case tls.TLS_AES_256_GCM_SHA384:
		return suite{sha512.New384, 32}, true
	}
	return suite{}, false
}

// expand is HKDF-Expand-Label (RFC 8446, section 7.1).
func (s suite) expand(secret []byte, label string, context []byte, length int) []byte {
	info := append(make([]byte, 0, 64), 0, byte(length), byte(len("tls13 ")+len(label)))
	info = append(append(info, "tls13 "...), label...)
	info = append(append(info, byte(len(context))), context...)
	key, err := hkdf.Expand(s.hash, secret, string(info), length)
	if err != nil {
		panic(err) // of lengths and hashes, all of which are ours
	}
	return key
}

// half is the keys of one direction.
type half struct {
	suite  suite
	secret []byte
	aead   cipher.AEAD
	iv     [12]byte
	nonce  [12]byte // of the record in work; here so that it need not be allocated
	seq    uint64
}

func (h *half) set(s suite, secret []byte) error {
	block, err := aes.NewCipher(s.expand(secret, "key", nil, s.keyLen))
	if err != nil {
		return err
	}
	if h.aead, err = cipher.NewGCM(block); err != nil {
		return err
	}
	h.suite, h.secret, h.seq = s, secret, 0
	copy(h.iv[:], s.expand(secret, "iv", nil, len(h.iv)))
	return nil
}

// update takes the next generation of keys (RFC 8446, section 7.2).
func (h *half) update() error {
	return h.set(h.suite, h.suite.expand(h.secret, "traffic upd", nil, len(h.secret)))
}

// next is the nonce of the next record.
func (h *half) next() []byte {
	h.nonce = h.iv
	binary.BigEndian.PutUint64(h.nonce[4:], binary.BigEndian.Uint64(h.iv[4:])^h.seq)
	h.seq++
	return h.nonce[:]
}

// sealInto appends a record to dst, which has room for it, and does not overlap payload.
// The byte behind payload, which must be the caller's too, is changed meanwhile: the inner
// content type stands there, and the payload is read once and copied never.
func (h *half) sealInto(dst []byte, kind byte, payload []byte) []byte {
	n := len(payload)
	start := len(dst)
	dst = append(dst, typeApplication, 3, 3, byte((n+1+tagLen)>>8), byte(n+1+tagLen))
	inner := payload[:n+1]
	behind := inner[n]
	inner[n] = kind
	dst = h.aead.Seal(dst, h.next(), inner, dst[start:])
	inner[n] = behind
	return dst
}

// seal appends a record to dst, which has room for it.
func (h *half) seal(dst []byte, kind byte, payload []byte) []byte {
	n := len(payload) + 1 + tagLen
	start := len(dst)
	dst = append(dst, typeApplication, 3, 3, byte(n>>8), byte(n))
	dst = append(append(dst, payload...), kind)
	body := dst[start+headerLen:]
	return dst[:start+headerLen+len(h.aead.Seal(body[:0], h.next(), body, dst[start:start+headerLen]))]
}

var (
	errRecord     = errors.New("malformed TLS record")
	errUnexpected = errors.New("unexpected TLS record")
	errForged     = errors.New("TLS record fails authentication")
)

// bodyLen is the length of the record behind a header.
func bodyLen(head []byte) (int, error) {
	n := int(binary.BigEndian.Uint16(head[3:]))
	switch {
	case head[0] != typeApplication:
		return 0, errUnexpected // all is encrypted after the handshake
	case head[1] != 3 || n < 1+tagLen || n > maxPlain+256:
		return 0, errRecord
	}
	return n, nil
}

// open decrypts a whole record in place.
func (h *half) open(record []byte) (kind byte, payload []byte, err error) {
	body := record[headerLen:]
	plain, err := h.aead.Open(body[:0], h.next(), body, record[:headerLen])
	if err != nil {
		return 0, nil, errForged
	}
	for i := len(plain) - 1; i >= 0; i-- { // padding is zeros behind the type
		if plain[i] == 0 {
			continue
		}
		if i > maxPlain {
			return 0, nil, errRecord
		}
		return plain[i], plain[:i], nil
	}
	return 0, nil, errUnexpected
}
