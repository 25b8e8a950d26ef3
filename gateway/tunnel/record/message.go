package record

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"slices"
)

// A handshake that resumes negotiates nothing. So its messages are not parsed: each end writes
// what the other one has to say, with the few bytes that are the other's to choose, and compares.

// The types of messages and extensions (RFC 8446, sections 4 and 4.2).
const (
	msgClientHello         = 1
	msgServerHello         = 2
	msgEndOfEarlyData      = 5
	msgEncryptedExtensions = 8
	msgFinished            = 20

	extServerName        = 0
	extALPN              = 16
	extPreSharedKey      = 41
	extEarlyData         = 42
	extSupportedVersions = 43
	extKeyExchangeModes  = 45

	modePSKOnly = 0 // psk_ke
)

const (
	// randomAt is where a hello's random lies: behind type, length and legacy version.
	randomAt, randomLen = 4 + 2, 32
	// A ClientHello ends with the key's identity (session and number), its age, and the binders.
	identityLen = len(SessionID{}) + 8
	bindersLen  = 2 + 1 + hashLen
	offerLen    = identityLen + 4 + bindersLen
)

func u16(n int) []byte { return []byte{byte(n >> 8), byte(n)} }

// vector8 and vector16 put a length of so many bits in front.
func vector8(b []byte) []byte { return slices.Concat([]byte{byte(len(b))}, b) }

func vector16(parts ...[]byte) []byte {
	b := slices.Concat(parts...)
	return slices.Concat(u16(len(b)), b)
}

func message(kind byte, parts ...[]byte) []byte {
	return slices.Concat([]byte{kind, 0}, vector16(parts...))
}

func extension(kind int, parts ...[]byte) []byte { return slices.Concat(u16(kind), vector16(parts...)) }

func alpn(protocol string) []byte { return extension(extALPN, vector16(vector8([]byte(protocol)))) }

// inClear makes a record of a hello.
func inClear(hello []byte) []byte { return slices.Concat([]byte{typeHandshake, 3, 3}, vector16(hello)) }

// clientHello has zeros in the place of its binder.
func clientHello(serverName, protocol string, random []byte, id SessionID, n uint64) []byte {
	var age [4]byte // of a key that no ticket has brought: section 4.2.11
	var binder [hashLen]byte
	noSessionID, noCompression, hostName := vector8(nil), vector8([]byte{0}), []byte{0}
	return message(msgClientHello, u16(tls.VersionTLS12), random, noSessionID, vector16(u16(int(tls.TLS_AES_128_GCM_SHA256))), noCompression, vector16(
		extension(extServerName, vector16(hostName, vector16([]byte(serverName)))),
		alpn(protocol),
		extension(extSupportedVersions, vector8(u16(tls.VersionTLS13))),
		extension(extKeyExchangeModes, vector8([]byte{modePSKOnly})),
		extension(extEarlyData),
		extension(extPreSharedKey, vector16(vector16(binary.BigEndian.AppendUint64(id[:], n)), age[:]), vector16(vector8(binder[:]))),
	))
}

func serverHello(random []byte) []byte {
	noSessionID, noCompression, firstIdentity := vector8(nil), []byte{0}, u16(0)
	return message(msgServerHello, u16(tls.VersionTLS12), random, noSessionID, u16(int(tls.TLS_AES_128_GCM_SHA256)), noCompression, vector16(
		extension(extSupportedVersions, u16(tls.VersionTLS13)),
		extension(extPreSharedKey, firstIdentity),
	))
}

// serverHelloLen is the length of what serverHello returns.
const serverHelloLen = randomAt + randomLen + 18

func encryptedExtensions(protocol string) []byte {
	return message(msgEncryptedExtensions, vector16(alpn(protocol), extension(extEarlyData)))
}

// Offer is a ClientHello that asks to resume a session. Nothing of it is authenticated yet.
type Offer struct {
	Session SessionID
	number  uint64
	hello   []byte
	ahead   []byte // what has come behind it
}

// ReadOffer finds an offer for a server name and a protocol in the first bytes of a connection,
// which it goes on using. Nil is anything else, and an offer that is not whole yet.
func ReadOffer(first []byte, serverName, protocol string) *Offer {
	if len(first) < headerLen {
		return nil
	}
	end := recordLen(first)
	if end > len(first) || end < headerLen+randomAt+randomLen+offerLen {
		return nil
	}
	if first[end-hashLen-1] != hashLen { // no binder: nearly all other hellos end here, at no cost
		return nil
	}
	identity := first[end-offerLen:]
	o := &Offer{Session: SessionID(identity), number: binary.BigEndian.Uint64(identity[len(SessionID{}):]), hello: first[headerLen:end], ahead: first[end:]}
	want := inClear(clientHello(serverName, protocol, o.hello[randomAt:][:randomLen], o.Session, o.number))
	if !bytes.Equal(first[:end-hashLen], want[:len(want)-hashLen]) {
		return nil
	}
	return o
}
