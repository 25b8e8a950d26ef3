package affinity

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// A session has two cookies, whose values are hexadecimal digits.
//
// The port's cookie is named after the policy's cookie and the port's ID, as in route-1f0c93ab, so that no other service of the host
// and no application has its name. It holds the key (8 bytes), two pins (8 each) and its position (1).
//
// The plain cookie has the policy's name, the key and the first pin. Browsers may have stored only this one.
// It counts where a request lacks the port's cookie.
//
// Under SameSite=Strict a browser sends neither with a link or a redirect from another site. A third cookie, with SameSite=Lax and
// laxSuffix behind its name, then repeats the port's cookie. It is no credential, so it lets another site do nothing.
const plainLen, portLen, laxSuffix = 16, 25, "-lax"

// pin is a cluster's tag, and the ID of a pod there or 0. The zero value is none.
type pin struct{ cluster, pod uint32 }

// pins are where the routing table has last put a session, and the latest other cluster that has answered it.
type pins [2]pin

// value is what a cookie holds. The zero value is no cookie.
type value struct {
	key  uint64
	pins pins
	// position is how many cookies of other ports the user had when this one was first set.
	position uint8
}

// plain is the part that the plain cookie holds.
func (v value) plain() value { return value{key: v.key, pins: pins{v.pins[0]}} }

// format returns the first size bytes as text.
func (v value) format(size int) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, portLen), v.key)
	for _, p := range v.pins {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, p.cluster), p.pod)
	}
	return hex.EncodeToString(append(b, v.position)[:size])
}

// parse is the reverse of format. It returns the zero value for any other text.
func parse(text string, size int) value {
	var b [portLen]byte
	if len(text) != hex.EncodedLen(size) {
		return value{}
	}
	if _, err := hex.Decode(b[:], []byte(text)); err != nil || binary.BigEndian.Uint64(b[:]) == 0 {
		return value{}
	}
	pinAt := func(i int) pin { return pin{binary.BigEndian.Uint32(b[i:]), binary.BigEndian.Uint32(b[i+4:])} }
	return value{binary.BigEndian.Uint64(b[:]), pins{pinAt(8), pinAt(16)}, b[portLen-1]}
}

// portID is 8 hexadecimal digits that stand for a service port.
type portID string

const portIDLen = 8

func idOf(port federation.ServicePort) portID {
	hash := xxhash.Sum64String(fmt.Sprintf("%s/%s:%d", port.Service.Namespace, port.Service.Name, port.Port))
	return portID(hex.EncodeToString(binary.BigEndian.AppendUint64(nil, hash))[:portIDLen])
}

// keyFor makes a key of the upper half of seed, and a checksum of that and the port. The checksum tells whose plain cookie a
// request has: the session IDs of many applications have 32 hexadecimal digits too.
func keyFor(port portID, seed uint64) uint64 {
	seed = seed >> 32 << 32
	return seed | rendezvous.OfSession(seed).Score(string(port))>>32 | 1
}

func (v value) setFor(port portID) bool { return v.key == keyFor(port, v.key) }

// jar is the cookies of one request that matter to one port.
type jar struct {
	by   federation.HTTPSession
	port portID
	// own is the port's cookie, and lax its copy. ports are those of which the request has a cookie.
	own, lax value
	ports    []portID
	// crossSite says that the browser has sent the request on behalf of another site.
	crossSite bool
	// named are the values that have the policy's name.
	named []string
}

// maxCookies bounds the entries of a jar's lists. Browsers keep about as many cookies for a host.
const maxCookies = 180

// readJar does not use http.ParseCookie, which rejects a whole line for one malformed cookie of the application.
func readJar(by federation.HTTPSession, port federation.ServicePort, h httprule.Header) *jar {
	j := &jar{by: by, port: idOf(port), crossSite: slices.Contains(values(h, "sec-fetch-site"), "cross-site")}
	for _, line := range values(h, "cookie") {
		for cookie := range strings.SplitSeq(line, ";") {
			name, text, _ := strings.Cut(strings.TrimSpace(cookie), "=")
			if name == by.Cookie && len(j.named) < maxCookies {
				j.named = append(j.named, text)
			} else if base, isLax := strings.CutSuffix(name, laxSuffix); isLax && base == j.portCookie() {
				j.lax = parse(text, portLen)
			} else if dash := len(name) - portIDLen - 1; dash > 0 && name[dash] == '-' {
				j.add(name[:dash], portID(name[dash+1:]), parse(text, portLen))
			}
		}
	}
	return j
}

// portCookie is the name of the port's cookie.
func (j *jar) portCookie() string { return j.by.Cookie + "-" + string(j.port) }

// ofPort is the value of the port's cookie, or else of its copy.
func (j *jar) ofPort() value { return cmp.Or(j.own, j.lax) }

// mayLack says whether the browser may have the port's cookie, and has left it out of a request with this method.
func (j *jar) mayLack(method string) bool {
	return j.crossSite && j.own.key == 0 && (j.by.SameSite == "Strict" || j.by.SameSite != "None" && method != http.MethodGet)
}

func (j *jar) add(name string, port portID, v value) {
	if v.key == 0 {
		return
	}
	if name == j.by.Cookie && port == j.port { // after a change of Partitioned a browser has two, and sends the newer one last
		j.own = v
	}
	if len(j.ports) < maxCookies {
		j.ports = append(j.ports, port)
	}
}

// values lists the values of a header's lines.
func values(h httprule.Header, header string) (all []string) {
	for name, value, next := h.Field(0); next != 0; name, value, next = h.Field(next) {
		if strings.EqualFold(name, header) {
			all = append(all, value)
		}
	}
	return all
}

// plain returns the plain cookie, if its checksum says that it was set for this port.
func (j *jar) plain() value {
	for _, text := range slices.Backward(j.named) {
		if v := parse(text, plainLen); v.setFor(j.port) {
			return v
		}
	}
	return value{}
}

// isGateways says whether a value with the policy's name is known to be a gateway's, for any port.
func (j *jar) isGateways(text string) bool {
	v := parse(text, plainLen)
	return v.key != 0 && (v.setFor(j.port) || slices.ContainsFunc(j.ports, v.setFor))
}

// session returns the key and the pins of the request; the zero value if it has none.
func (j *jar) session() value {
	if v := j.ofPort(); v.key != 0 {
		return v
	}
	if v := j.plain(); v.key != 0 {
		return v
	}
	var hashed value
	for _, text := range j.named {
		switch v := parse(text, plainLen); {
		case j.isGateways(text): // the pin is another port's
			return value{key: v.key}
		case v.key != 0: // a stored one without the checksum, or the application's, whose pin then names no cluster
			return v
		case hashed.key == 0:
			hashed.key = hashKey(text)
		}
	}
	return hashed
}

// Hide returns the changes that take the gateway's plain cookie out of a request, or nil. If the application has a cookie of that
// name, it would take the value for a session of its own.
func (s Session) Hide(h httprule.Header) *httprule.HeaderChanges {
	if s.jar == nil || !slices.ContainsFunc(s.jar.named, s.jar.isGateways) {
		return nil
	}
	changes := &httprule.HeaderChanges{Remove: []string{"Cookie"}}
	for _, line := range values(h, "cookie") {
		kept := slices.DeleteFunc(strings.Split(line, ";"), func(cookie string) bool {
			name, text, _ := strings.Cut(strings.TrimSpace(cookie), "=")
			return name == s.jar.by.Cookie && s.jar.isGateways(text)
		})
		if rest := strings.TrimSpace(strings.Join(kept, ";")); rest != "" {
			changes.Add = append(changes.Add, httprule.Field{Name: "Cookie", Value: rest})
		}
	}
	return changes
}
