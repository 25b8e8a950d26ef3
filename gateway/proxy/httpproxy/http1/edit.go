package http1

import (
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// Field returns the line of a request's header at a position, and the position of the next. The first position
// is 0. Behind the last line, next is 0.
func (h *Head) Field(at int) (name, value string, next int) {
	line, _, found := strings.Cut(h.fields[at:], "\n")
	if !found {
		return "", "", 0
	}
	name, value, _ = strings.Cut(line, ":")
	return name, trim(value), at + len(line) + 1
}

// WithTarget returns a copy of a request's head with another target, which has no space or control character.
func (h *Head) WithTarget(target string) *Head {
	out := *h
	out.Target, out.Raw = target, h.Method+" "+target+h.Raw[len(h.Method)+1+len(h.Target):]
	out.start += len(target) - len(h.Target)
	out.fields = out.Raw[out.start : out.start+len(h.fields)]
	return &out
}

// Edit returns a copy of the head with changed fields, none of which may affect framing. A field that is set or
// added is no longer an option of Connection, or the sender could have it dropped as hop-by-hop.
func (h *Head) Edit(c *httprule.HeaderChanges) *Head {
	written := func(name string) bool { return hasField(c.Set, name) || hasField(c.Add, name) }
	out, optionsChange := *h, slices.ContainsFunc(h.options, written)
	var b strings.Builder
	b.Grow(len(h.Raw) + linesLen(c.Set) + linesLen(c.Add))
	b.WriteString(h.Raw[:h.start])
	keep := true
	for line := range strings.Lines(h.fields) {
		if !isSpace(line[0]) { // a folded line shares the fate of the line that it continues
			name, _, _ := strings.Cut(line, ":")
			keep = !isOneOf(name, c.Remove...) && !hasField(c.Set, name)
			if optionsChange && (equalFold(name, "Connection") || written(name) && isOneOf(name, h.options...)) {
				keep = false
			}
		}
		if keep {
			b.WriteString(line)
		}
	}
	if optionsChange {
		if out.options = slices.DeleteFunc(slices.Clone(h.options), written); len(out.options) > 0 {
			writeLines(&b, httprule.Fields{{Name: "Connection", Value: strings.Join(out.options, ", ")}})
		}
	}
	writeLines(&b, c.Set)
	writeLines(&b, c.Add)
	end := b.Len()
	b.WriteString(h.Raw[h.start+len(h.fields):])
	out.Raw, out.absent = b.String(), 0
	out.fields = out.Raw[h.start:end]
	return &out
}

func hasField(fields httprule.Fields, name string) bool {
	return slices.ContainsFunc(fields, func(f httprule.Field) bool { return equalFold(f.Name, name) })
}

func linesLen(fields httprule.Fields) (n int) {
	for _, f := range fields {
		n += len(f.Name) + len(": \r\n") + len(f.Value)
	}
	return n
}

func writeLines(b *strings.Builder, fields httprule.Fields) {
	for _, f := range fields {
		b.WriteString(f.Name)
		b.WriteString(": ")
		b.WriteString(f.Value)
		b.WriteString("\r\n")
	}
}
