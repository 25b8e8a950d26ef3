// Package console is the operator's read-only web console: a page of plain ES modules (web/), and
// the JSON that the page needs beyond the routes of adminapi.
//
// It owns the page, every state, tone and headline that it shows, the timeline, and the checks on
// requests from a browser. It leaves every decision and measurement to the engine; explain, simulate
// and the latency matrix to adminapi; and the listener to the operator. The routes under /api belong to
// the page of the same build, and are no stable interface.
//
// A Console may be used from any goroutine.
//
// Invariants:
//  1. No route changes any state.
//  2. The page loads nothing from another origin, and uses relative URLs only.
//  3. Text never becomes markup: the policy forbids inline scripts and styles, and innerHTML.
//  4. A request whose Host is a DNS name other than localhost is refused.
//  5. The timeline and every list of services or events have a fixed maximum length.
//  6. The page draws the tones and labels that it is sent, and derives none from a state.
package console
