package record

import (
	"crypto/hmac"
	"crypto/sha256"
)

// The key schedule of RFC 8446, section 7.1, for a pre-shared key without a key exchange.

const hashLen = sha256.Size

// resuming is the suite of every connection that resumes: TLS_AES_128_GCM_SHA256.
var resuming = suite{sha256.New, 16}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

func digest(text []byte) []byte {
	sum := sha256.Sum256(text)
	return sum[:]
}

// stage is the early, the handshake or the master secret.
type stage []byte

// earlySecret is HKDF-Extract without a salt.
func earlySecret(psk []byte) stage { return mac(make([]byte, hashLen), psk) }

// derive is Derive-Secret, of a transcript's hash.
func (s stage) derive(label string, transcript []byte) []byte {
	return resuming.expand(s, label, transcript, hashLen)
}

// next is the following stage, to which nothing is added.
func (s stage) next() stage { return mac(s.derive("derived", digest(nil)), make([]byte, hashLen)) }

// verifyData proves a transcript's hash by a secret (section 4.4.4).
func verifyData(secret, transcript []byte) []byte {
	return mac(resuming.expand(secret, "finished", nil, hashLen), transcript)
}

// binder proves that a ClientHello is of who has the key (section 4.2.11.2).
func (s stage) binder(hello []byte) []byte {
	return verifyData(s.derive("ext binder", digest(nil)), digest(hello[:len(hello)-bindersLen]))
}

// earlyTraffic is the secret of what the client says before it has heard the server.
func (s stage) earlyTraffic(hello []byte) []byte { return s.derive("c e traffic", digest(hello)) }

// step is a message of the handshake that follows the hellos, in a record of its own.
type step struct {
	message []byte
	then    []byte // the secret of the records behind it; nil is the same
}

// script is all that follows from the two hellos.
type script struct {
	opening        []byte // the secret of the server's first step
	server, client []step
}

func (s stage) script(clientHello, serverHello []byte, protocol string) script {
	transcript := sha256.New()
	said := func(message []byte) []byte {
		transcript.Write(message)
		return transcript.Sum(nil)
	}
	transcript.Write(clientHello)
	handshake, hellos := s.next(), said(serverHello)
	client, server := handshake.derive("c hs traffic", hellos), handshake.derive("s hs traffic", hellos)

	extensions := encryptedExtensions(protocol)
	serverFinished := message(msgFinished, verifyData(server, said(extensions)))
	master, finished := handshake.next(), said(serverFinished)

	endOfEarlyData := message(msgEndOfEarlyData)
	clientFinished := message(msgFinished, verifyData(client, said(endOfEarlyData)))
	return script{
		opening: server,
		server:  []step{{extensions, nil}, {serverFinished, master.derive("s ap traffic", finished)}},
		client:  []step{{endOfEarlyData, client}, {clientFinished, master.derive("c ap traffic", finished)}},
	}
}
