package httpproxy

import (
	"slices"

	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// The field in which a pod gets its caller, as HTTP/1 and HTTP/2 spell it.
const callerHeader, callerField = "Causeway-Caller", "causeway-caller"

// isCallerHeader says whether some server would take a field for the caller header. CGI and its heirs
// ignore the letter case, and read an underscore, a dot or other punctuation as a hyphen.
func isCallerHeader(name string) bool {
	if len(name) != len(callerField) {
		return false
	}
	for i := range len(name) {
		if foldNameByte(name[i]) != callerField[i] {
			return false
		}
	}
	return true
}

// foldNameByte returns a letter in lower case, a digit as it is, and a hyphen for anything else.
func foldNameByte(c byte) byte {
	switch {
	case 'A' <= c && c <= 'Z':
		return c + 'a' - 'A'
	case (c < 'a' || c > 'z') && (c < '0' || c > '9'):
		return '-'
	}
	return c
}

// callerValue is a dictionary of RFC 8941. Neither a cluster's name nor a valid caller needs escaping.
func callerValue(cluster federation.ClusterName, caller access.Caller) string {
	if !caller.Valid() {
		return `cluster="` + string(cluster) + `"`
	}
	return `cluster="` + string(cluster) + `", namespace="` + caller.Namespace + `", serviceaccount="` + caller.ServiceAccount + `"`
}

func stampHTTP1(h *http1.Head, value string) *http1.Head {
	if h = h.Without(isCallerHeader); value == "" {
		return h
	}
	return h.With(callerHeader, value)
}

// withoutCaller returns a copy, with capacity for one more field.
func withoutCaller(fields h2.Fields) h2.Fields {
	return slices.DeleteFunc(append(make(h2.Fields, 0, len(fields)+1), fields...), isCallerField)
}

func isCallerField(f hpack.HeaderField) bool { return isCallerHeader(f.Name) }

// Stamp returns an exchange that gives its request the caller header, in place of any header or trailer
// of that name.
func Stamp(x Exchange, cluster federation.ClusterName, caller access.Caller) Exchange {
	return &stampedExchange{Exchange: x, value: callerValue(cluster, caller)}
}

// Unstamp returns an exchange whose request, which has this head, reaches the pod without any caller header or trailer.
// That is x itself for most requests of HTTP/1.
func Unstamp(x Exchange, head *Head) Exchange {
	if !head.HTTP2() && head.v1.Length != http1.Chunked && !head.v1.Has(isCallerHeader) {
		return x
	}
	return &stampedExchange{Exchange: x}
}

type stampedExchange struct {
	Exchange
	value string         // empty is no header
	body  http1.Redactor // has ended in HTTP/2
}

// stamp returns the head that the pod gets.
func (x *stampedExchange) stamp(original *Head) *Head {
	if original.HTTP2() && x.value == "" && !slices.ContainsFunc(original.fields, isCallerField) {
		return original
	}
	head := *original
	if !head.HTTP2() {
		head.v1, x.body = stampHTTP1(head.v1, x.value), http1.NewRedactor(head.v1.Length, isCallerHeader)
	} else if head.fields = withoutCaller(head.fields); x.value != "" {
		head.fields = append(head.fields, hpack.HeaderField{Name: callerField, Value: x.value})
	}
	return &head
}

// Write implements Exchange. It changes nothing of p, which another try may send again.
func (x *stampedExchange) Write(p Part) (err error) {
	if p.Head != nil {
		p.Head = x.stamp(p.Head)
	}
	if !x.body.Done() {
		if p.Data, _, err = x.body.Scan(p.Data); err != nil { // its reader has checked the same bytes
			x.Abort()
			return err
		}
	}
	if p.Trailer != nil {
		if p.Trailer = withoutCaller(p.Trailer); len(p.Trailer) == 0 {
			p.Trailer = nil
		}
	}
	return x.Exchange.Write(p)
}
