package httpproxy

// The fields of W3C Trace Context.
const (
	traceParent = "traceparent"
	traceState  = "tracestate"
)

// TraceParent returns the value of traceparent, or "" unless there is exactly one. It allocates nothing.
func (h *Head) TraceParent() string {
	last, n := "", 0
	h.each(traceParent, func(value string) { last, n = value, n+1 })
	if n != 1 {
		return ""
	}
	return last
}

// TraceState returns the values of tracestate.
func (h *Head) TraceState() (values []string) {
	h.each(traceState, func(value string) { values = append(values, value) })
	return values
}

func (h *Head) each(name string, visit func(value string)) {
	if h.v1 != nil {
		for value := range h.v1.Values(name) {
			visit(value)
		}
	}
	for i := range h.fields {
		if h.fields[i].Name == name {
			visit(h.fields[i].Value)
		}
	}
}

// Version is the HTTP version: 1.0, 1.1 or 2.
func (h *Head) Version() string {
	switch {
	case h.HTTP2():
		return "2"
	case h.v1.Version10:
		return "1.0"
	}
	return "1.1"
}
