package httpproxy

import (
	"encoding/binary"
	"errors"
	"io"
	"syscall"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// Each direction of a request's tunnel stream is a series of records: a byte with the kind and the end flag,
// three with the payload's length, and the payload. docs/design/tunnels.md has the format.
const (
	recordHeader = 4
	endFlag      = 0x80
	// maxRecord bounds what is not data. A header list's lengths take less than HPACK counts for them.
	maxRecord = maxResponseHead
	// podRecordSize is the least payload of a recordPod: four bytes for Choice.Pod, and one for Choice.Another.
	podRecordSize = 5
)

type recordKind uint8

const (
	recordHTTP1   recordKind = 1 // an HTTP/1 head as it came
	recordFields  recordKind = 2 // an HTTP/2 head
	recordData    recordKind = 3
	recordTrailer recordKind = 4
	recordPod     recordKind = 5 // which pod has the request, whether there is another, and perhaps a Timing and a PodNote
	recordFailure recordKind = 6 // why there is no response, or no more of it
)

var errRecord = errors.New("the peer gateway has sent a malformed record")

// appendRecord appends a record whose payload is what fill appends.
func appendRecord(b []byte, kind recordKind, end bool, fill func([]byte) []byte) []byte {
	start := len(b)
	b = fill(append(b, 0, 0, 0, 0))
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-recordHeader)) //nolint:gosec // parts are bounded
	if b[start] = byte(kind); end {
		b[start] |= endFlag
	}
	return b
}

func appendPart(b []byte, p Part) []byte {
	hasTrailer := len(p.Trailer) > 0
	headOnly := len(p.Data) == 0 && !hasTrailer
	switch h := p.Head; {
	case h == nil:
	case h.v1 != nil:
		b = appendRecord(b, recordHTTP1, p.End && headOnly, func(b []byte) []byte { return append(b, h.v1.Raw...) })
	default:
		b = appendRecord(b, recordFields, p.End && headOnly, func(b []byte) []byte { return appendFields(b, h.fields) })
	}
	if len(p.Data) > 0 || p.Head == nil && !hasTrailer {
		b = appendRecord(b, recordData, p.End && !hasTrailer, func(b []byte) []byte { return append(b, p.Data...) })
	}
	if hasTrailer {
		b = appendRecord(b, recordTrailer, true, func(b []byte) []byte { return appendFields(b, p.Trailer) })
	}
	return b
}

// fieldHeader precedes each name and value: a byte that says "never index", and their lengths.
const fieldHeader = 9

func appendFields(b []byte, fields h2.Fields) []byte {
	for _, f := range fields {
		b = append(b, flag(f.Sensitive))
		b = binary.BigEndian.AppendUint32(b, uint32(len(f.Name)))  //nolint:gosec // bounded
		b = binary.BigEndian.AppendUint32(b, uint32(len(f.Value))) //nolint:gosec // bounded
		b = append(append(b, f.Name...), f.Value...)
	}
	return b
}

// appendPod appends the payload of a recordPod. Choice.Detour is one more byte behind the note.
func appendPod(b []byte, c Choice, t Timing, n PodNote) []byte {
	b = n.append(t.append(append(binary.BigEndian.AppendUint32(b, c.Pod), flag(c.Another))))
	if c.Detour {
		b = append(b, 1)
	}
	return b
}

// parseChoice reads the payload of a recordPod.
func parseChoice(payload []byte) Choice {
	rest := afterTiming(payload[podRecordSize:])
	return Choice{Pod: binary.BigEndian.Uint32(payload), Another: payload[4] != 0, Detour: len(rest) > noteSize && rest[noteSize] != 0}
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func parseFields(payload []byte) (_ h2.Fields, err error) {
	defer panics.Recover(panics.HTTP2, &err)
	text := string(payload)
	var room [32]hpack.HeaderField // on the stack, so that the result takes one allocation of its own size
	fields := h2.Fields(room[:0])
	for at := 0; at < len(payload); {
		if len(payload)-at < fieldHeader {
			return nil, errRecord
		}
		name, value := int64(binary.BigEndian.Uint32(payload[at+1:])), int64(binary.BigEndian.Uint32(payload[at+5:]))
		rest := text[at+fieldHeader:]
		if name == 0 || name+value > int64(len(rest)) {
			return nil, errRecord
		}
		fields = append(fields, hpack.HeaderField{Name: rest[:name], Value: rest[name : name+value], Sensitive: payload[at] != 0})
		at += fieldHeader + int(name+value)
	}
	if len(fields) == 0 {
		return nil, errRecord
	}
	return append(make(h2.Fields, 0, len(fields)), fields...), nil
}

// The first byte of a failure record. A reset's code follows in four bytes; any other failure's text.
const (
	failureOther = iota
	failureUnprocessed
	failureStale
	failureMalformed
	failureReset
	failureHeaderTooLarge
	failureClosed
)

func appendFailure(b []byte, err error) []byte {
	if reset, ok := errors.AsType[http2.StreamError](err); ok {
		return binary.BigEndian.AppendUint32(append(b, failureReset), uint32(reset.Code))
	}
	switch malformed, ok := errors.AsType[MalformedError](err); {
	case ok:
		return append(append(b, failureMalformed), malformed...)
	case errors.Is(err, ErrUnprocessed):
		return append(b, failureUnprocessed)
	case errors.Is(err, ErrStale):
		return append(b, failureStale)
	case errors.Is(err, h2.ErrRequestHeaderTooLarge):
		return append(b, failureHeaderTooLarge)
	case errors.Is(err, errClosed), errors.Is(err, syscall.EPIPE):
		return append(b, failureClosed)
	}
	return append(append(b, failureOther), printable(err.Error())...)
}

func parseFailure(payload []byte) error {
	if len(payload) == 0 {
		return errRecord
	}
	switch kind, rest := payload[0], payload[1:]; {
	case kind == failureUnprocessed:
		return ErrUnprocessed
	case kind == failureStale:
		return ErrStale
	case kind == failureHeaderTooLarge:
		return h2.ErrRequestHeaderTooLarge
	case kind == failureClosed:
		return errClosed
	case kind == failureMalformed:
		return MalformedError(printable(string(rest)))
	case kind == failureReset && len(rest) == 4:
		return http2.StreamError{Code: http2.ErrCode(binary.BigEndian.Uint32(rest))}
	default:
		return errors.New(printable(string(rest)))
	}
}

// recordReader reads one message from a tunnel stream, and checks it as if it came from a client or a pod.
type recordReader struct {
	in    input
	http2 bool
	// method is the request's where a response is read, and "" where the request is.
	method string

	slot   headSlot // an informational head has been passed on before the next one is read
	pod    Choice
	timing Timing
	note   PodNote
	length int64 // as Head.setRequest returns it
	final  bool  // the final head has been read
	body   http1.Body
	data   int  // bytes that are left of a data record
	end    bool // that record is the last
}

// read waits for the next part, and adds what has come behind it.
func (r *recordReader) read() (p Part, err error) {
	for !p.End && (r.final || p.Head == nil) && (p.Data == nil || r.data == 0) {
		if (p.Head != nil || p.Data != nil) && !r.continues(p) {
			break
		}
		if r.data > 0 {
			err = r.takeData(&p)
		} else {
			err = r.takeRecord(&p)
		}
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return Part{}, err
		}
	}
	if p.End && !r.http2 && !r.body.Done() && !r.body.EndsWithConnection() {
		return Part{}, errRecord
	}
	return p, nil
}

// continues says whether what is buffered can be added to p without waiting.
func (r *recordReader) continues(p Part) bool {
	if r.data > 0 {
		return len(r.in.unread) > 0
	}
	if len(r.in.unread) < recordHeader {
		return false
	}
	kind, size, _ := parseRecordHeader(r.in.unread)
	return kind == recordData && (p.Data == nil || size == 0) || kind == recordTrailer && len(r.in.unread) >= recordHeader+size
}

func parseRecordHeader(b []byte) (kind recordKind, size int, end bool) {
	return recordKind(b[0] &^ endFlag), int(binary.BigEndian.Uint32(b) & 0xffffff), b[0]&endFlag != 0
}

func (r *recordReader) await(n int) error {
	for len(r.in.unread) < n {
		if err := r.in.fill(); err != nil {
			return err
		}
	}
	return nil
}

func (r *recordReader) takeData(p *Part) error {
	if err := r.await(1); err != nil {
		return err
	}
	p.Data = r.in.take(min(r.data, len(r.in.unread)))
	r.data -= len(p.Data)
	if p.End = r.end && r.data == 0; r.http2 {
		return nil
	}
	if n, err := r.body.Scan(p.Data); err != nil || n < len(p.Data) {
		return errRecord
	}
	return nil
}

// takeRecord reads the next record into p. It leaves the payload of a data record to takeData.
func (r *recordReader) takeRecord(p *Part) error {
	if err := r.await(recordHeader); err != nil {
		return err
	}
	kind, size, end := parseRecordHeader(r.in.take(recordHeader))
	if kind == recordData && r.final {
		r.data, r.end, p.End = size, end, end && size == 0
		return nil
	}
	if size > maxRecord {
		return errRecord
	}
	if err := r.await(size); err != nil {
		return err
	}
	payload := r.in.take(size)
	if !r.allows(kind, size, end) {
		return errRecord
	}
	return r.decode(p, kind, payload, end)
}

// allows is true if a record other than data is valid at this point of the message.
func (r *recordReader) allows(kind recordKind, size int, end bool) bool {
	response := r.method != ""
	switch kind {
	case recordHTTP1:
		return !r.final && !r.http2
	case recordFields:
		return !r.final && r.http2
	case recordTrailer:
		return r.final && r.http2 && end
	case recordPod:
		return response && size >= podRecordSize
	case recordFailure:
		return response
	}
	return false
}

// decode parses the payload of an allowed record. For a failure record it returns the peer's error.
func (r *recordReader) decode(p *Part, kind recordKind, payload []byte, end bool) (err error) {
	switch kind {
	case recordHTTP1, recordFields:
		if p.Head, err = r.parseHead(payload); err == nil {
			r.final = !p.Head.informational()
		}
	case recordTrailer:
		p.Trailer, err = parseFields(payload)
	case recordPod:
		r.pod = parseChoice(payload)
		r.timing, r.note = parseTiming(payload[podRecordSize:]), parseNote(payload[podRecordSize:])
	case recordFailure:
		return parseFailure(payload)
	}
	p.End = end
	endsWithoutHead := end && !r.final
	if err != nil || endsWithoutHead {
		return errRecord
	}
	return nil
}

func (r *recordReader) parseHead(payload []byte) (head *Head, err error) {
	if r.http2 {
		fields, err := parseFields(payload)
		if err != nil {
			return nil, err
		}
		head = &r.slot.head
		if r.method != "" {
			return head, head.setResponse(fields)
		}
		r.length, err = head.setRequest(fields)
		return head, err
	}
	r.length = -1
	if head, err = r.slot.parseHTTP1(string(payload), r.method); err != nil {
		return nil, err
	}
	if r.method == "" && head.needsOwnConnection() {
		return nil, errRecord
	}
	r.body = http1.NewBody(head.v1.Length)
	return head, nil
}
