package tracing

import (
	"strings"
	"testing"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

const (
	someTrace = "4bf92f3577b34da6a3ce929d0e0e4736"
	someSpan  = "00f067aa0ba902b7"
	ids       = "-" + someTrace + "-" + someSpan + "-"
)

// traceParents maps headers to what they are read as; "" is malformed.
var traceParents = map[string]string{
	"00" + ids + "01":        "00" + ids + "01",
	"00" + ids + "00":        "00" + ids + "00",
	"00" + ids + "ff":        "00" + ids + "03", // unknown flags are cleared
	"cc" + ids + "01":        "00" + ids + "01",
	"cc" + ids + "01-future": "00" + ids + "01",
	"cc" + ids + "01.future": "",
	"00" + ids + "01-future": "",
	"00" + ids + "01-":       "",
	"ff" + ids + "01":        "",
	"0g" + ids + "01":        "",
	"00" + ids + "1":         "",
	"00" + ids + "0x":        "",
	"":                       "",

	strings.ToUpper("00" + ids + "01"):                        "",
	strings.ReplaceAll("00"+ids+"01", "-", "_"):               "",
	"00-" + strings.Repeat("0", 32) + "-" + someSpan + "-01":  "",
	"00-" + someTrace + "-" + strings.Repeat("0", 16) + "-01": "",
}

func TestTraceParentIsReadAsTheW3CSays(t *testing.T) {
	for header, want := range traceParents {
		got := ""
		if p := parseTraceParent(header); p.valid() {
			got = p.String()
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", header, got, want)
		}
	}
}

// FuzzTraceParent compares with the SDK, which must read what we accept and pass on as we do.
func FuzzTraceParent(f *testing.F) {
	for header := range traceParents {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		p := parseTraceParent(header)
		if !p.valid() {
			return
		}
		if header[2:53] != p.String()[2:53] {
			t.Errorf("%q is read as %q", header, p)
		}
		sdk := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(t.Context(), propagation.MapCarrier{"traceparent": p.String()}))
		if sdk.TraceID() != p.trace || sdk.SpanID() != p.span || sdk.TraceFlags() != p.flags {
			t.Errorf("the SDK reads %q as %v", p, sdk)
		}
	})
}
