package http1

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// FramingError says why the end of a message cannot be told safely. It never quotes the message.
type FramingError string

func (e FramingError) Error() string { return string(e) }

// The reasons to refuse a head.
const (
	ErrStartLine     FramingError = "the first line is not that of an HTTP/1.0 or HTTP/1.1 message"
	ErrLineEnd       FramingError = "a line does not end with CR LF"
	ErrControl       FramingError = "a line contains a NUL or a lone CR"
	ErrFolded        FramingError = "a header line is folded: put each field on one line"
	ErrFieldName     FramingError = "a header line has no colon, or a name that is not visible ASCII without spaces"
	ErrLength        FramingError = "Content-Length is not one decimal number"
	ErrLengthsDiffer FramingError = "there are Content-Length lines that differ"
	ErrLengthAndTE   FramingError = "there are both Content-Length and Transfer-Encoding: send only one"
	ErrEncodingIn10  FramingError = "HTTP/1.0 has no Transfer-Encoding"
	ErrEncoding      FramingError = "Transfer-Encoding must be one line that says chunked"
	ErrOptions       FramingError = "Connection has more than 32 options"
)

const maxOptions = 32

// ParseRequest reads a whole request head, as delimited by HeadLen.
func ParseRequest(raw string) (*Head, error) {
	h := new(Head)
	if err := h.ParseRequest(raw); err != nil {
		return nil, err
	}
	return h, nil
}

// ParseRequest fills a zero Head, which its caller may allocate as part of something else.
func (h *Head) ParseRequest(raw string) (err error) {
	defer panics.Recover(panics.HTTP1, &err)
	panics.Failpoint(panics.HTTP1)
	line, declared, err := h.parse(raw, false)
	if err != nil {
		return err
	}
	var version string
	h.Method, line, _ = strings.Cut(line, " ")
	h.Target, version, _ = strings.Cut(line, " ")
	if !isName(h.Method) || h.Target == "" || strings.ContainsFunc(h.Target, isControl) || !h.setVersion(version) {
		return ErrStartLine
	}
	if declared.encodings > 0 && !equalFold(declared.encoding, "chunked") {
		return ErrEncoding
	}
	h.Length, err = declared.bodyLength(h.Version10, 0)
	return err
}

// ParseResponse reads the whole head of a response to a request with that method. Unlike a request, it may
// have bare line feeds and folded lines: small servers send them, and the client is their only other reader.
func ParseResponse(raw, method string) (*Head, error) {
	h := new(Head)
	if err := h.ParseResponse(raw, method); err != nil {
		return nil, err
	}
	return h, nil
}

// ParseResponse fills a zero Head, like Head.ParseRequest.
func (h *Head) ParseResponse(raw, method string) (err error) {
	defer panics.Recover(panics.HTTP1, &err)
	panics.Failpoint(panics.HTTP1)
	line, declared, err := h.parse(raw, true)
	if err != nil {
		return err
	}
	version, line, _ := strings.Cut(line, " ")
	code, _, _ := strings.Cut(strings.TrimLeft(line, " "), " ")
	status, err := strconv.ParseUint(code, 10, 16)
	if err != nil || len(code) != 3 || status < 100 || !h.setVersion(version) {
		return ErrStartLine
	}
	h.Status = int(status)
	if method == "HEAD" || status < 200 || status == 204 || status == 304 {
		// A server that announces a body where none may follow might send it all the same, and late.
		h.Irregular = h.Irregular || declared.encodings > 0 || declared.length > 0
		return nil
	}
	if h.Length, err = declared.bodyLength(h.Version10, UntilClose); err != nil {
		return err
	}
	h.Persistent = h.Persistent && h.Length != UntilClose
	return nil
}

func (h *Head) setVersion(version string) (known bool) {
	h.Version10 = version == "HTTP/1.0"
	h.Persistent = !isOneOf("close", h.options...) && (!h.Version10 || isOneOf("keep-alive", h.options...))
	return h.Version10 || version == "HTTP/1.1"
}

// framing is what a head's lines declare of the body.
type framing struct {
	length     int64
	lengthText string // "" is no Content-Length
	encodings  int    // lines
	encoding   string
}

// bodyLength returns the value for Head.Length; absent is that of a message which declares nothing.
func (f framing) bodyLength(version10 bool, absent int64) (int64, error) {
	switch {
	case f.encodings == 0 && f.lengthText == "":
		return absent, nil
	case f.encodings == 0:
		return f.length, nil
	case f.lengthText != "":
		return 0, ErrLengthAndTE
	case version10:
		return 0, ErrEncodingIn10
	case f.encodings > 1:
		return 0, ErrEncoding
	}
	last := strings.LastIndexByte(f.encoding, ',') + 1
	switch {
	case strings.Contains(strings.ToLower(f.encoding[:last]), "chunked"):
		return 0, ErrEncoding
	case equalFold(trim(f.encoding[last:]), "chunked"):
		return Chunked, nil
	}
	return UntilClose, nil
}

// parse checks the lines of a head, and returns the start line without its end.
func (h *Head) parse(raw string, lenient bool) (start string, f framing, err error) {
	h.Raw, h.absent = raw, math.MaxUint64
	at, foldable := 0, false
	for whole := range strings.Lines(raw) {
		line, regular := strings.CutSuffix(whole, "\r\n")
		if !regular {
			if line, h.Irregular = strings.CutSuffix(whole, "\n"); !lenient || !h.Irregular {
				return "", f, ErrLineEnd
			}
		}
		switch {
		case strings.IndexByte(line, '\r') >= 0 || strings.IndexByte(line, 0) >= 0:
			return "", f, ErrControl
		case at == 0:
			start, h.start = line, len(whole)
		case line == "" && at+len(whole) == len(raw):
			h.fields = raw[h.start:at]
			return start, f, nil
		case line != "" && isSpace(line[0]):
			if h.Irregular = true; !lenient || !foldable {
				return "", f, ErrFolded
			}
		default:
			if foldable, err = h.field(line, &f); err != nil {
				return "", f, err
			}
		}
		at += len(whole)
	}
	return "", f, ErrLineEnd
}

// field takes in one header line. foldable says that framing does not depend on it.
func (h *Head) field(line string, f *framing) (foldable bool, err error) {
	name, value, found := strings.Cut(line, ":")
	if !found || !isName(name) {
		return false, ErrFieldName
	}
	h.absent &^= nameBit(name)
	switch {
	case equalFold(name, "Content-Length"):
		return false, f.setLength(trim(value))
	case equalFold(name, "Transfer-Encoding"):
		f.encodings++
		f.encoding = trim(value)
		return false, nil
	case equalFold(name, "Connection"):
		if h.hasHops = true; h.options == nil {
			h.options = h.option[:0]
		}
		for option := range strings.SplitSeq(value, ",") {
			if h.options = append(h.options, trim(option)); len(h.options) > maxOptions {
				return false, ErrOptions
			}
		}
		return false, nil
	}
	h.hasHops = h.hasHops || isOneOf(name, "Keep-Alive", "Proxy-Connection", "Upgrade", "HTTP2-Settings")
	return true, nil
}

func (f *framing) setLength(text string) error {
	n, err := strconv.ParseUint(text, 10, 63)
	switch {
	case err != nil:
		return ErrLength
	case cmp.Or(f.lengthText, text) != text:
		return ErrLengthsDiffer
	}
	f.length, f.lengthText = int64(n), text //nolint:gosec // 63 bits
	return nil
}

// isName is wider than RFC 9110's token: it refuses only what a parser might trim or fold into another name.
func isName(s string) bool {
	for i := range len(s) {
		if !isVisible(s[i]) {
			return false
		}
	}
	return s != ""
}

func isVisible(c byte) bool { return c > ' ' && c < 0x7f }

func isControl(r rune) bool { return r < ' ' || r == 0x7f }
