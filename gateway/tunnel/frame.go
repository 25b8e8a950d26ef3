package tunnel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// Type is a frame's type. Unknown ones are skipped and counted, so that a later
// minor version may add some.
type Type uint8

// The frames of every tunnel.
const (
	TypeHello  Type = 1
	TypeOpen   Type = 2
	TypeOpened Type = 3
	TypeNack   Type = 4
	TypeData   Type = 5
	TypeFin    Type = 6
	TypeReset  Type = 7
	TypeDrain  Type = 8
	TypePing   Type = 9
	TypePong   Type = 10
)

// The frames that only data tunnels have.
const (
	// TypeCredit lets the peer send so many more bytes on a stream.
	TypeCredit Type = 11
	// TypeBlocked says that the sender has used up its credit.
	TypeBlocked Type = 12
	// TypeRelease gives credit back that the sender has no use for.
	TypeRelease Type = 13
	// TypeGoAway asks the peer to open nothing more on the tunnel, and to end it after its last stream.
	TypeGoAway Type = 14
	// TypeCaller replaces the caller of a stream that the sender has opened.
	TypeCaller Type = 15
	// TypeUndelivered says that the client of a stream that the sender has opened had gone when its answer began.
	TypeUndelivered Type = 16
)

const (
	// Version is what HELLO carries, and the ALPN says. Peers refuse any other: what they understand is told by Hello.Level.
	Version = 1
	// HeaderLen is the length of a frame's header: type (1), payload length (3),
	// stream (4), big-endian.
	HeaderLen = 8
	// MaxData bounds a DATA payload: with its header it fills four TLS records.
	MaxData = 64<<10 - HeaderLen
	// MaxControl bounds the payload of every other frame.
	MaxControl = 1 << 10
)

// The errors of the codec. All of them close the tunnel.
var (
	ErrFrameTooLong = errors.New("frame is longer than its type allows")
	ErrBadFrame     = errors.New("frame is malformed")
)

// Header is a frame's header.
type Header struct {
	Type   Type
	Length int
	Stream uint32 // 0 for frames that concern the tunnel itself
}

// Limit is the longest payload that a type may have.
func (t Type) Limit() int {
	if t == TypeData {
		return MaxData
	}
	return MaxControl
}

// ParseHeader reads a header and refuses an over-long payload.
func ParseHeader(b [HeaderLen]byte) (Header, error) {
	h := Header{
		Type:   Type(b[0]),
		Length: int(b[1])<<16 | int(b[2])<<8 | int(b[3]),
		Stream: binary.BigEndian.Uint32(b[4:]),
	}
	if h.Length > h.Type.Limit() {
		return h, fmt.Errorf("%w: %d bytes in a frame of type %d", ErrFrameTooLong, h.Length, h.Type)
	}
	return h, nil
}

// putHeader writes a header into the first HeaderLen bytes of b.
func putHeader(b []byte, t Type, stream uint32, length int) {
	b[0], b[1], b[2], b[3] = byte(t), byte(length>>16), byte(length>>8), byte(length)
	binary.BigEndian.PutUint32(b[4:], stream)
}

// AppendFrame appends a whole frame to dst.
func AppendFrame(dst []byte, t Type, stream uint32, payload []byte) []byte {
	var head [HeaderLen]byte
	putHeader(head[:], t, stream, len(payload))
	return append(append(dst, head[:]...), payload...)
}

// Reason is why an OPEN was refused.
type Reason uint8

// The reasons of a NACK. Refused is said alike of a service that does not exist
// and of one that the caller may not reach. Overloaded are a service's endpoints; Full is
// the gateway itself, and others of its cluster may have room.
const (
	Refused    Reason = 1
	NoEndpoint Reason = 2
	Overloaded Reason = 3
	Draining   Reason = 4
	Expired    Reason = 6
	Full       Reason = 7
	// Dedicated refuses a request's stream only: the service's pods need a connection for each client.
	Dedicated Reason = 8
	// Denied is the verdict of the service's access rules. It concerns one caller, and says nothing of the
	// service's health. Only members get it, and only for an exported port.
	Denied Reason = 9
	// The others refuse a stream that is to carry a tunnel: the cluster has not opted in to relay, the target
	// is no member's gateway, or the stream has come through a relay already.
	NoTransit  Reason = 10
	NotAMember Reason = 11
	SecondHop  Reason = 12
)

var reasonNames = [...]string{"Unspecified", "Refused", "NoEndpoint", "Overloaded", "Draining", "Busy", "Expired", "Full", "Dedicated", "Denied", "NoTransit", "NotAMember", "SecondHop"}

func (r Reason) String() string {
	if int(r) < len(reasonNames) {
		return reasonNames[r]
	}
	return fmt.Sprintf("Reason(%d)", uint8(r))
}

// Purpose says what a tunnel was dialled for.
type Purpose uint8

// The purposes of a tunnel.
const (
	ForData  Purpose = 0
	ForBeats Purpose = 1
)

// Hello is the first frame in each direction.
type Hello struct {
	Version  uint8
	Purpose  Purpose
	Sent     time.Duration // sender's monotonic clock, microsecond resolution
	Instance string        // the sender's replica name
	Cluster  federation.ClusterName
	// Level is the sender's protocol level.
	Level federation.Level
}

// helloReserved is the byte between HELLO's names and its level. Receivers ignore its value.
const helloReserved = 0

// Open asks for a stream to a service port.
type Open struct {
	// Port is a TCP or a UDP port.
	Port federation.ServicePort
	// Budget is how long the opener will wait for the answer; later it has gone
	// elsewhere, and the acceptor must not serve it. Millisecond resolution.
	Budget time.Duration
	Sent   time.Duration // sender's monotonic clock
	// EarlyData says that DATA may follow before OPENED.
	EarlyData bool
	// Client is the address of whom the stream is for; invalid is unknown.
	Client netip.AddrPort
	// Pod names the one pod of a headless service that may take the stream; empty is any
	// endpoint.
	Pod string
	// HTTP makes the stream carry one request.
	HTTP HTTPRequest
	// Caller is the client's identity in the opener's cluster; zero is unknown. It follows those on the wire.
	Caller access.Caller
	// SilenceTimeout is how long both ends keep the stream after they have found its tunnel silent.
	// Millisecond resolution.
	SilenceTimeout time.Duration
	// Session is the key of a user's session, and SessionPod the pod that has had it, as the peer has named that; 0 is none.
	Session    uint64
	SessionPod uint32
	// GatewayOnly asks the peer to answer in the place of a pod, which must not see a drill's silent connections.
	GatewayOnly bool
	// Movable is the stream's client if that can go elsewhere when the path is suspect. It is not sent.
	Movable Movable
	// Upload and Download are how many bytes the opener expects to send and to receive; 0 is unknown. Each
	// direction then starts with credit for them. Only a large request's Upload is sent.
	Upload, Download int64
	// Meter counts the stream's payload as it passes; nil counts nothing. It is not sent.
	Meter Meter
	// claim is how much of the tunnel's reserve the stream takes.
	claim int64
}

const (
	flagEarlyData = 1
	flagClient    = 2 // the client's address follows the names
	flagPod       = 4 // the pod's name follows those, and the client's address if there is one
	flagUDPPort   = 8
	flagRequest   = 16  // an HTTPRequest follows those
	flagCaller    = 32  // the caller follows those
	flagSilence   = 64  // the silence timeout follows those
	flagOptions   = 128 // options follow all else, each with a byte for its type and one for its length
)

// The option of OPEN that has a session's key and pod.
const optionSession, sessionLen = 1, 12

// optionGatewayOnly has no value.
const optionGatewayOnly = 2

// Append appends h's payload to b. Names longer than 255 bytes cannot be sent.
func (h Hello) Append(b []byte) []byte {
	b = append(b, h.Version, byte(h.Purpose))
	b = appendClock(b, h.Sent)
	b = appendText(b, h.Instance)
	b = appendText(b, string(h.Cluster))
	if h.Level != 0 {
		b = binary.BigEndian.AppendUint32(append(b, helloReserved), uint32(h.Level))
	}
	return b
}

// DecodeHello reads a HELLO payload; bytes behind the known fields are ignored.
func DecodeHello(p []byte) (_ Hello, err error) {
	defer panics.Recover(panics.Tunnel, &err)
	d := decoder{rest: p}
	h := Hello{Version: d.byte(), Purpose: Purpose(d.byte()), Sent: d.clock()}
	h.Instance, h.Cluster = d.text(), federation.ClusterName(d.text())
	if len(d.rest) >= 1+4 {
		d.byte() // helloReserved
		h.Level = federation.Level(d.uint32())
	}
	if d.bad || h.Cluster == "" || h.Instance == "" {
		return Hello{}, fmt.Errorf("HELLO: %w", ErrBadFrame)
	}
	return h, nil
}

// Append appends o's payload to b.
func (o Open) Append(b []byte) []byte {
	var flags byte
	if o.EarlyData {
		flags |= flagEarlyData
	}
	if o.Client.IsValid() {
		flags |= flagClient
	}
	if o.Pod != "" {
		flags |= flagPod
	}
	if o.Port.Protocol == federation.UDP {
		flags |= flagUDPPort
	}
	if o.HTTP.Version != 0 {
		flags |= flagRequest
	}
	if o.Caller.Known() {
		flags |= flagCaller
	}
	if o.SilenceTimeout >= time.Millisecond {
		flags |= flagSilence
	}
	if o.Session != 0 || o.GatewayOnly {
		flags |= flagOptions
	}
	b = append(b, flags)
	b = binary.BigEndian.AppendUint32(b, uint32(o.Budget/time.Millisecond))
	b = appendClock(b, o.Sent)
	b = binary.BigEndian.AppendUint16(b, o.Port.Port)
	b = appendText(b, o.Port.Service.Namespace)
	b = appendText(b, o.Port.Service.Name)
	if o.Client.IsValid() {
		ip := o.Client.Addr().As16()
		b = binary.BigEndian.AppendUint16(append(b, ip[:]...), o.Client.Port())
	}
	if o.Pod != "" {
		b = appendText(b, o.Pod)
	}
	if o.HTTP.Version != 0 {
		b = o.appendRequest(b)
	}
	if o.Caller.Known() {
		b = appendCaller(b, o.Caller)
	}
	if flags&flagSilence != 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(min(o.SilenceTimeout, MaxSilenceTimeout)/time.Millisecond))
	}
	if o.Session != 0 {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(b, optionSession, sessionLen), o.Session), o.SessionPod)
	}
	if o.GatewayOnly {
		b = append(b, optionGatewayOnly, 0)
	}
	return b
}

// appendFrame appends the whole frame that opens a stream.
func (o Open) appendFrame(b []byte, stream uint32) []byte {
	start := len(b)
	b = o.Append(append(b, make([]byte, HeaderLen)...))
	putHeader(b[start:], TypeOpen, stream, len(b)-start-HeaderLen)
	return b
}

// DecodeOpen reads an OPEN payload; bytes behind the known fields are ignored.
func DecodeOpen(p []byte) (Open, error) { return decodeOpen(p, new(openNames)) }

// openNames are the names in a tunnel's latest OPEN. The next one mostly has the same, and shares their memory.
type openNames struct {
	service federation.ServiceName
	caller  access.Caller
}

func decodeOpen(p []byte, last *openNames) (_ Open, err error) {
	defer panics.Recover(panics.Tunnel, &err)
	panics.Failpoint(panics.Tunnel)
	d := decoder{rest: p}
	flags := d.byte()
	o := Open{EarlyData: flags&flagEarlyData != 0}
	o.Budget = time.Duration(d.uint32()) * time.Millisecond
	o.Sent = d.clock()
	o.Port.Port = d.uint16()
	o.Port.Service.Namespace = d.textLike(&last.service.Namespace)
	o.Port.Service.Name = d.textLike(&last.service.Name)
	if flags&flagUDPPort != 0 {
		o.Port.Protocol = federation.UDP
	}
	if flags&flagClient != 0 {
		if ip, ok := netip.AddrFromSlice(d.take(16)); ok {
			o.Client = netip.AddrPortFrom(ip.Unmap(), d.uint16())
		}
	}
	if flags&flagPod != 0 {
		o.Pod = d.text()
		d.bad = d.bad || o.Pod == "" // it must not be taken for any pod
	}
	if flags&flagRequest != 0 {
		o.decodeRequest(&d)
		d.bad = d.bad || o.Pod != "" || o.Port.Protocol == federation.UDP
	}
	if flags&flagCaller != 0 {
		o.Caller = decodeCaller(&d, &last.caller)
	}
	if flags&flagSilence != 0 {
		o.SilenceTimeout = min(time.Duration(d.uint32())*time.Millisecond, MaxSilenceTimeout)
	}
	if flags&flagOptions != 0 {
		o.decodeOptions(d.rest)
	}
	if d.bad || o.Port.Port == 0 || o.Port.Service.Namespace == "" || o.Port.Service.Name == "" {
		return Open{}, fmt.Errorf("OPEN: %w", ErrBadFrame)
	}
	return o, nil
}

// decodeOptions skips what it does not know.
func (o *Open) decodeOptions(b []byte) {
	for ; len(b) >= 2 && len(b) >= 2+int(b[1]); b = b[2+int(b[1]):] {
		o.GatewayOnly = o.GatewayOnly || b[0] == optionGatewayOnly
		if b[0] == optionSession && b[1] >= sessionLen && binary.BigEndian.Uint64(b[2:]) != 0 {
			o.Session, o.SessionPod = binary.BigEndian.Uint64(b[2:]), binary.BigEndian.Uint32(b[10:])
		}
	}
}

// pong is the answer to a PING: the ping's own clock, and the answerer's.
type pong struct{ echo, sent time.Duration }

const (
	pingLen = 8
	pongLen = 16
)

func (p pong) append(b []byte) []byte { return appendClock(appendClock(b, p.echo), p.sent) }

func decodePong(b []byte) (pong, error) {
	d := decoder{rest: b}
	p := pong{echo: d.clock(), sent: d.clock()}
	if d.bad {
		return pong{}, fmt.Errorf("PONG: %w", ErrBadFrame)
	}
	return p, nil
}

func decodePing(b []byte) (time.Duration, error) {
	d := decoder{rest: b}
	sent := d.clock()
	if d.bad {
		return 0, fmt.Errorf("PING: %w", ErrBadFrame)
	}
	return sent, nil
}

func appendClock(b []byte, d time.Duration) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(d/time.Microsecond))
}

func appendText(b []byte, s string) []byte {
	s = s[:min(len(s), 255)]
	return append(append(b, byte(len(s))), s...)
}
