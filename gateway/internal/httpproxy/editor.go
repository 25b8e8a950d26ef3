package httpproxy

import (
	"cmp"

	"github.com/causeway-mesh/causeway/federation/httprule"
)

// ResponseEditor changes the header of a final response, after the filters of its rule.
type ResponseEditor interface {
	// Changes returns nil to leave the header as it is.
	Changes(status int, h httprule.Header) *httprule.HeaderChanges
}

// EditResponse has e change the final response.
func (r *Request) EditResponse(e ResponseEditor) { r.editor = e }

// EditResponse has e change the response to the handshake. It comes before the first Write.
func (c *UpgradeConn) EditResponse(e ResponseEditor) { c.editor = e }

// EditRequest changes the header that tries send, unless changes returns nil. It follows Filter, and comes before the first try.
func (r *Request) EditRequest(changes func(httprule.Header) *httprule.HeaderChanges) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := changes(r.outgoing); c != nil {
		r.filtered, r.outgoing = cmp.Or(r.filtered, r.Head).edited(c), r.outgoing.edited(c) // SetTraceParent begins with the former
	}
}

// editedBy returns a response's head after the changes of e, which may be nil.
func (h *Head) editedBy(e ResponseEditor) *Head {
	if e == nil {
		return h
	}
	if c := e.Changes(h.Status, h); c != nil {
		return h.edited(c)
	}
	return h
}
