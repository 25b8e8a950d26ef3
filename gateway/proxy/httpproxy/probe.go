package httpproxy

import (
	"context"
	"net/http"
	"strings"

	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// probeAgent lets a pod's owner tell a drill's probes from clients.
const probeAgent = "causeway-drill"

// NewProbe returns a request that asks nothing of a service with that appProtocol: OPTIONS * or, for gRPC, the standard
// health check. host must be a DNS name.
func NewProbe(appProtocol, host string) *Request {
	first := Part{Head: new(Head), End: true}
	fields := func(method, path string) h2.Fields {
		return h2.Fields{{Name: ":method", Value: method}, {Name: ":scheme", Value: "http"}, {Name: ":authority", Value: host},
			{Name: ":path", Value: path}, {Name: "user-agent", Value: probeAgent}}
	}
	switch strings.ToLower(appProtocol) {
	case "grpc":
		grpc := h2.Fields{{Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"}}
		_, _ = first.Head.setRequest(append(fields(http.MethodPost, "/grpc.health.v1.Health/Check"), grpc...)) // it is well-formed
		first.Data = make([]byte, 5)                                                                           // an empty message
	case "http2", "h2c", "kubernetes.io/h2c":
		_, _ = first.Head.setRequest(fields(http.MethodOptions, "*"))
	default:
		head, _ := http1.ParseRequest("OPTIONS * HTTP/1.1\r\nHost: " + host + "\r\nUser-Agent: " + probeAgent + "\r\n\r\n")
		first.Head = headOf(head)
	}
	return newRequest(&probeClient{}, first, -1)
}

// ServeProbe runs a handler for what NewProbe has returned. Its client gives up when ctx ends.
func ServeProbe(ctx context.Context, r *Request, handle func(*Request)) (sent Summary) {
	defer context.AfterFunc(ctx, func() { r.cancel(errClientGone) })()
	r.serve(func(r *Request) {
		handle(r)
		sent = r.Summary()
	})
	return sent
}

// probeClient sends the rest of its request from memory, and discards the response.
type probeClient struct{ rest Part }

func (c *probeClient) read() (p Part, _ error) {
	if len(c.rest.Data) <= MaxReplay {
		return c.rest, nil
	}
	p.Data, c.rest.Data = c.rest.Data[:MaxReplay], c.rest.Data[MaxReplay:]
	return p, nil
}

func (*probeClient) write(Part) error { return nil }

// Failed says whether the response's status is a server's failure, and not an answer to the request.
func (s Summary) Failed() bool {
	return callstats.Of(s.Status, s.GRPCStatus).Outcome == degraded.Failed
}
