package http1

import "strings"

// With returns a copy of a request's head without the lines named in drop, and with one more field at the
// end. None of these fields may affect framing, and value must be printable ASCII.
func (h *Head) With(name, value string, drop ...string) *Head {
	const separator, lineEnd = ": ", "\r\n"
	var b strings.Builder
	b.Grow(len(h.Raw) + len(name) + len(separator) + len(value) + len(lineEnd))
	b.WriteString(h.Raw[:h.start])
	for line := range strings.Lines(h.fields) { // a request has no folded lines
		if field, _, _ := strings.Cut(line, ":"); !isOneOf(field, drop...) {
			b.WriteString(line)
		}
	}
	b.WriteString(name + separator + value + lineEnd)
	end := b.Len()
	b.WriteString(h.Raw[h.start+len(h.fields):])
	out := *h
	out.Raw, out.absent = b.String(), 0
	out.fields = out.Raw[h.start:end]
	return &out
}
