package http1

import (
	"bytes"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// Has says whether the name of some field matches.
func (h *Head) Has(match func(name string) bool) bool {
	for line := range strings.Lines(h.fields) {
		if name, _, _ := strings.Cut(line, ":"); match(name) {
			return true
		}
	}
	return false
}

// Without returns a copy of a request's head without the lines for which drop is true. A name that drop
// accepts is no longer an option of Connection either, so AppendTo keeps a line that With adds under it.
// None of these fields may affect framing.
func (h *Head) Without(drop func(name string) bool) *Head {
	out := *h
	if slices.ContainsFunc(h.options, drop) {
		out.options = slices.DeleteFunc(slices.Clone(h.options), drop)
	}
	removed := 0
	for line := range strings.Lines(h.fields) {
		if name, _, _ := strings.Cut(line, ":"); drop(name) {
			removed += len(line)
		}
	}
	if removed == 0 {
		return &out
	}
	var b strings.Builder
	b.WriteString(h.Raw[:h.start])
	for line := range strings.Lines(h.fields) {
		if name, _, _ := strings.Cut(line, ":"); !drop(name) {
			b.WriteString(line)
		}
	}
	b.WriteString(h.Raw[h.start+len(h.fields):])
	out.Raw = b.String()
	out.fields = out.Raw[h.start : h.start+len(h.fields)-removed]
	return &out
}

// Redactor follows a body as Body does, and leaves out some of its trailers.
type Redactor struct {
	body Body
	drop func(name string) bool
	line []byte // the trailer line that has not ended yet
}

// NewRedactor expects the body of a head with that Length. It drops the trailers for which drop is true.
func NewRedactor(length int64, drop func(name string) bool) Redactor {
	return Redactor{body: NewBody(length), drop: drop}
}

// Done says whether the body has ended.
func (r *Redactor) Done() bool { return r.body.Done() }

// Held returns the beginning of a trailer line that Scan has taken, and has not returned yet.
func (r *Redactor) Held() []byte { return r.line }

// Scan is Body.Scan, and also returns what is to be forwarded in place of p[:n].
func (r *Redactor) Scan(p []byte) (out []byte, n int, err error) {
	defer panics.Recover(panics.HTTP1, &err)
	for n < len(p) && !r.body.Done() && r.body.state < trailerStart {
		step := 1
		if r.body.state == counted || r.body.state == data {
			step = int(min(r.body.left, int64(len(p)-n)))
		}
		if _, err := r.body.Scan(p[n : n+step]); err != nil {
			return nil, 0, err
		}
		n += step
	}
	trailers, err := r.body.Scan(p[n:])
	if err != nil {
		return nil, 0, err
	}
	out = p[:n:n]
	for part := range bytes.Lines(p[n : n+trailers]) {
		if r.line = append(r.line, part...); part[len(part)-1] != '\n' {
			break
		}
		if name, _, _ := bytes.Cut(r.line, []byte(":")); !r.drop(string(name)) {
			out = append(out, r.line...)
		}
		r.line = r.line[:0]
	}
	return out, n + trailers, nil
}
