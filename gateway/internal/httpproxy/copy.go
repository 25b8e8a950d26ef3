package httpproxy

import "cmp"

// Copyable says whether the whole request has been read and is kept. tooLarge says that it never will be: its
// body exceeds MaxReplay.
func (r *Request) Copyable() (whole, tooLarge bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tooLarge = max(r.received, r.length()) > MaxReplay
	return r.kept.End && !tooLarge, tooLarge
}

// Copy returns a request for ServeProbe that has the head after Filter, and the same body. r must be Copyable.
func (r *Request) Copy() *Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	whole := r.kept
	whole.Head = cmp.Or(r.filtered, r.Head)
	return newRequest(probeClient{}, whole, -1)
}
