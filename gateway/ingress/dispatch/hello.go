package dispatch

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// maxHello bounds a ClientHello with its record headers. Go's, with post-quantum
// key shares, takes about 1.6 KiB.
const maxHello = 8 << 10

// maxRecords bounds how many records a ClientHello may be split into.
const maxRecords = 16

// Hello is what the dispatcher reads of a ClientHello.
type Hello struct {
	ServerName string
	Protocols  []string
}

// speaks says whether a client speaks one of our protocols and no other one. A later release offers its later
// version beside ours, and gets ours.
func (h Hello) speaks(protocol string) bool {
	name, _, _ := strings.Cut(protocol, "/")
	other := func(p string) bool { return !strings.HasPrefix(p, name+"/") }
	return slices.Contains(h.Protocols, protocol) && !slices.ContainsFunc(h.Protocols, other)
}

// foreign says whether a client asks for none of our own protocols.
func (h Hello) foreign() bool {
	return !slices.ContainsFunc(h.Protocols, func(p string) bool { return strings.HasPrefix(p, "causeway-") })
}

// endsWithRecord says whether b ends where a TLS record does, or is already invalid. Only then is it parsed, so
// a client that sends byte by byte costs little.
func endsWithRecord(b []byte) bool {
	for records := 0; len(b) > 0; records++ {
		if b[0] != 22 || records == maxRecords {
			return true // parseHello refuses it
		}
		if len(b) < 5 {
			return false
		}
		n := 5 + int(binary.BigEndian.Uint16(b[3:]))
		if n > 5+maxHello {
			return true
		}
		if len(b) < n {
			return false
		}
		b = b[n:]
	}
	return true
}

var (
	errNotTLS    = errors.New("not a TLS ClientHello")
	errMalformed = errors.New("malformed ClientHello")
	errAmbiguous = errors.New("ambiguous ClientHello")
	errNeedMore  = errors.New("ClientHello is not complete")
)

// parseHello reads a ClientHello from the start of a connection. errNeedMore asks
// for more bytes; any other error is final. It refuses what two readers could
// understand differently, rather than choose.
func parseHello(b []byte) (_ Hello, err error) {
	defer panics.Recover(panics.Handshake, &err)
	panics.Failpoint(panics.Handshake)
	msg, err := handshake(b)
	if err != nil {
		return Hello{}, err
	}
	var sessionID, suites, compression, exts cryptobyte.String
	ok := msg.Skip(2+32) && // legacy_version, random
		msg.ReadUint8LengthPrefixed(&sessionID) &&
		msg.ReadUint16LengthPrefixed(&suites) &&
		msg.ReadUint8LengthPrefixed(&compression) &&
		msg.ReadUint16LengthPrefixed(&exts)
	if !ok || !msg.Empty() || suites.Empty() {
		return Hello{}, errMalformed
	}
	return extensions(exts)
}

// handshake joins the records that one ClientHello may be split into, and returns
// its body.
func handshake(b []byte) (cryptobyte.String, error) {
	var msg []byte
	for records := 0; ; records++ {
		if records > maxRecords {
			return nil, errMalformed
		}
		if len(b) > 0 && b[0] != 22 || len(b) > 1 && b[1] != 3 {
			return nil, errNotTLS
		}
		if len(msg) > 0 && msg[0] != 1 {
			return nil, errNotTLS
		}
		if len(msg) >= 4 {
			n := int(msg[1])<<16 | int(msg[2])<<8 | int(msg[3])
			if n > maxHello {
				return nil, errMalformed
			}
			if len(msg) >= 4+n {
				if len(msg) > 4+n || len(b) > 0 {
					return nil, errMalformed // a client must wait for our answer
				}
				return msg[4:], nil
			}
		}
		if len(b) < 5 {
			return nil, errNeedMore
		}
		n := int(binary.BigEndian.Uint16(b[3:]))
		if n == 0 || n > maxHello {
			return nil, errMalformed
		}
		if len(b) < 5+n {
			return nil, errNeedMore
		}
		msg = append(msg, b[5:5+n]...)
		b = b[5+n:]
	}
}

const (
	extServerName = 0
	extALPN       = 16
	extECH        = 0xfe0d
)

func extensions(exts cryptobyte.String) (Hello, error) {
	var h Hello
	seen := map[uint16]bool{}
	for !exts.Empty() {
		var kind uint16
		var body cryptobyte.String
		if !exts.ReadUint16(&kind) || !exts.ReadUint16LengthPrefixed(&body) {
			return Hello{}, errMalformed
		}
		if seen[kind] || kind == extECH {
			return Hello{}, errAmbiguous
		}
		seen[kind] = true
		var err error
		switch kind {
		case extServerName:
			h.ServerName, err = serverName(body)
		case extALPN:
			h.Protocols, err = protocols(body)
		}
		if err != nil {
			return Hello{}, err
		}
	}
	return h, nil
}

func serverName(ext cryptobyte.String) (string, error) {
	var list, host cryptobyte.String
	var kind uint8
	if !ext.ReadUint16LengthPrefixed(&list) || !ext.Empty() || !list.ReadUint8(&kind) || !list.ReadUint16LengthPrefixed(&host) {
		return "", errMalformed
	}
	name := string(host)
	if !list.Empty() || kind != 0 || !canonical(name) {
		return "", errAmbiguous
	}
	return name, nil
}

// canonical says whether a name has just one way to be read: lower case, no dot at
// the end, no address, nothing but letters, digits, hyphens and dots.
func canonical(name string) bool {
	if name == "" || len(name) > 253 {
		return false
	}
	for _, label := range strings.Split(name, ".") {
		if label == "" || len(label) > 63 {
			return false
		}
	}
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '.' {
			return false
		}
	}
	_, err := netip.ParseAddr(name)
	return err != nil
}

func protocols(ext cryptobyte.String) ([]string, error) {
	var list cryptobyte.String
	if !ext.ReadUint16LengthPrefixed(&list) || !ext.Empty() {
		return nil, errMalformed
	}
	var ps []string
	for !list.Empty() {
		var p cryptobyte.String
		if !list.ReadUint8LengthPrefixed(&p) || p.Empty() {
			return nil, errMalformed
		}
		ps = append(ps, string(p))
	}
	return ps, nil
}
