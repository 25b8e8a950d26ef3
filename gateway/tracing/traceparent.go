package tracing

import (
	"strings"

	"go.opentelemetry.io/otel/trace"
)

// traceParent is the header of W3C Trace Context, section 3.2. The zero value is none.
//
// The SDK's propagator is not used: it allocates for every request, and refuses unknown flags.
type traceParent struct {
	trace trace.TraceID
	span  trace.SpanID
	flags trace.TraceFlags
}

// parseTraceParent returns the zero value for a malformed header. Unknown flags are cleared.
func parseTraceParent(s string) traceParent {
	const length = len("00-") + 32 + len("-") + 16 + len("-00")
	if len(s) < length || s[2] != '-' || s[35] != '-' || s[52] != '-' {
		return traceParent{}
	}
	var p traceParent
	var version, flags [1]byte
	if !decode(version[:], s[:2]) || !decode(p.trace[:], s[3:35]) || !decode(p.span[:], s[36:52]) || !decode(flags[:], s[53:55]) {
		return traceParent{}
	}
	wellEnded := len(s) == length || version[0] != 0 && s[length] == '-' // later versions may add fields
	if version[0] == 0xff || !wellEnded || !p.trace.IsValid() || !p.span.IsValid() {
		return traceParent{}
	}
	p.flags = trace.TraceFlags(flags[0]) & (trace.FlagsSampled | trace.FlagsRandom)
	return p
}

// decode reads lower-case hexadecimal digits, two for each byte of dst.
func decode(dst []byte, s string) bool {
	const digits = "0123456789abcdef"
	for i := range dst {
		high, low := strings.IndexByte(digits, s[2*i]), strings.IndexByte(digits, s[2*i+1])
		if high < 0 || low < 0 {
			return false
		}
		dst[i] = byte(high<<4 | low) //nolint:gosec // two digits
	}
	return true
}

func (p traceParent) valid() bool { return p.span.IsValid() }

func (p traceParent) String() string {
	return "00-" + p.trace.String() + "-" + p.span.String() + "-" + p.flags.String()
}

// maxTraceState bounds the tracestate that is copied into spans. The header itself passes at any length.
const maxTraceState = 512

func parseTraceState(values []string) trace.TraceState {
	joined := strings.Join(values, ",")
	if len(joined) > maxTraceState {
		return trace.TraceState{}
	}
	state, _ := trace.ParseTraceState(strings.Clone(joined)) // a malformed one is empty, and leaves the traceparent valid
	return state
}
