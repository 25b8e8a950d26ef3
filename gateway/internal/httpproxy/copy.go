package httpproxy

import "cmp"

// MaxCopy bounds the body of a request that is copied.
const MaxCopy = 1 << 20

// Tee passes the body to collect as it is read, under the request's lock. It comes before the first try. Tee(nil) ends that.
func (r *Request) Tee(collect func([]byte)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tee = collect; collect != nil {
		collect(r.kept.Data)
	}
}

// Copyable says whether the whole request has been read, and whether its body exceeds MaxCopy.
func (r *Request) Copyable() (whole, tooLarge bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.End, max(r.received, r.length()) > MaxCopy
}

// Copy returns a request for ServeProbe that has the head after Filter, and the whole body that Tee has passed on.
func (r *Request) Copy(body []byte) *Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &probeClient{Part{Data: body, Trailer: r.kept.Trailer, End: true}}
	first, _ := c.read() // it never fails
	first.Head = cmp.Or(r.filtered, r.Head)
	return newRequest(c, first, int64(len(body)))
}
