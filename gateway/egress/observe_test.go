package egress

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// countsOne waits for exactly one request with these label values: it is counted after its client has the answer.
func (r *rig) countsOne(t *testing.T, labels ...string) {
	t.Helper()
	eventually(t, fmt.Sprint("request with ", labels), func() bool { return r.count(t, "causeway_gateway_requests_total", labels...) == 1 })
}

func TestRequestsAreCountedByWhatTheirClientGot(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		arrived := make(chan struct{})
		r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, req *http.Request) {
			switch req.URL.Path {
			case "/missing":
				w.WriteHeader(http.StatusNotFound)
			case "/fails":
				w.WriteHeader(http.StatusInternalServerError)
			case "/breaks", "/streams":
				_ = http.NewResponseController(w).Flush()
				if req.URL.Path == "/breaks" {
					<-arrived
					panic(http.ErrAbortHandler)
				}
				for _, err := w.Write(nil); err == nil; { // until the client has gone
					_, err = w.Write(make([]byte, 4096))
				}
			}
		})})
		ask(t, c, http.MethodPost, "http://"+r.address+"/missing", "x")
		r.countsOne(t, "http", "4xx", "success")
		ask(t, c, http.MethodPost, "http://"+r.address+"/fails", "x")
		r.countsOne(t, "http", "5xx", "failure")

		begin := func(path string) *http.Response {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+r.address+path, nil)
			res, err := c.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			return res
		}
		broken := begin("/breaks")
		close(arrived)
		if _, err := io.ReadAll(broken.Body); err == nil {
			t.Error("the response has not broken off")
		}
		_ = broken.Body.Close()
		r.countsOne(t, "http", "2xx", "failure")
		_ = begin("/streams").Body.Close()
		r.countsOne(t, "http", "2xx", "canceled")
	})
}

func TestCallsAreCountedByTheirGRPCStatus(t *testing.T) {
	r := newRig(t, grpcRoute, nil, &far{name: "a", endpoint: talker(t, "a")})
	c := caller(t, r.address)
	for _, method := range []string{"/t/Talk", "/t/Fails"} {
		_ = c.Invoke(t.Context(), method, wrapperspb.String("x"), new(wrapperspb.StringValue)) // the counts tell how it ended
	}
	r.countsOne(t, "grpc", "OK", "success")
	r.countsOne(t, "grpc", "Unavailable", "failure")
}

func TestARefusedRequestIsCountedWithoutATarget(t *testing.T) {
	r := newRig(t, table.Route{AppProtocol: "http", Shed: 1000}, nil, &far{name: "a", endpoint: says(t, "a", nil)})
	ask(t, browser(t, false), http.MethodGet, "http://"+r.address, "")
	r.countsOne(t, "none", "5xx", "failure")
}

func TestAConnectionIsCountedWhenItIsAccepted(t *testing.T) {
	r := newRig(t, table.Route{}, nil, &far{name: "a", endpoint: mirror(t, "hello")})
	if _, err := io.ReadFull(dial(t, r.address), make([]byte, len("hello"))); err != nil {
		t.Fatal(err)
	}
	r.countsOne(t, "tcp", "success")
}
