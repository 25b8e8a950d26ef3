package httpproxy

// Summary is what a request's client has sent and received.
type Summary struct {
	// Status is 0 if no final response has begun.
	Status int
	// GRPCStatus is the value of grpc-status, or "".
	GRPCStatus string
	// RequestBytes and ResponseBytes count the bodies, in HTTP/1 with their chunk lines.
	RequestBytes, ResponseBytes int64
	// Complete says that the client has the whole response.
	Complete bool
	// ClientGone says that the client has left before that.
	ClientGone bool
	// Own is the gateway's own response, if the client has got one.
	Own *Error
	// Failure is what has broken the response off.
	Failure error
}

// written is what has been passed to a request's client.
type written struct {
	observed
	bytes int64
	own   *Error
}

func (w *written) part(p Part) {
	if p.Head == nil || !p.Head.informational() {
		w.observed.part(p)
	}
	w.bytes += int64(len(p.Data))
}
