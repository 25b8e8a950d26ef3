package adminapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxErrorBytes is how much of an error response a Client reads.
const maxErrorBytes = 4 << 10

// Client calls one operator. Version also works with a gateway.
type Client struct {
	name      string
	base      url.URL
	transport http.RoundTripper
}

// NewClient returns a client of the API whose routes lie below base. Its errors call the server
// by name, such as "operator causeway-operator-0".
func NewClient(name string, base url.URL, transport http.RoundTripper) *Client {
	return &Client{name: name, base: base, transport: transport}
}

// Version returns the version that the server runs.
func (c *Client) Version(ctx context.Context) (explain.Version, error) {
	return call[explain.Version](ctx, c, versionRoute, nil, nil)
}

// Status returns the federation as the operator sees it.
func (c *Client) Status(ctx context.Context) (explain.Status, error) {
	return call[explain.Status](ctx, c, statusRoute, nil, nil)
}

// Explain returns the routing decisions for "namespace/name", for "namespace/name:port", or with ""
// for all services. The result is empty for a service that the cluster does not import.
func (c *Client) Explain(ctx context.Context, service string) ([]explain.Service, error) {
	return call[[]explain.Service](ctx, c, explainRoute, url.Values{serviceParameter: {service}}, nil)
}

// ExplainRequest is Explain for one service, with what each port's HTTPRoutes or GRPCRoutes do with a request.
func (c *Client) ExplainRequest(ctx context.Context, service string, request explain.Request) ([]explain.Service, error) {
	query := url.Values{serviceParameter: {service}, methodParameter: {request.Method}, pathParameter: {request.Path}, headerParameter: request.Headers}
	return call[[]explain.Service](ctx, c, explainRoute, query, nil)
}

// Latency returns the round trips between all regions. Only the leader answers.
func (c *Client) Latency(ctx context.Context) (explain.Latency, error) {
	return call[explain.Latency](ctx, c, latencyRoute, nil, nil)
}

// LatencyHistory returns the last hour of round trips from one region to another. Only the leader answers.
func (c *Client) LatencyHistory(ctx context.Context, from, to string) (explain.LatencyHistory, error) {
	return call[explain.LatencyHistory](ctx, c, latencyHistoryRoute, url.Values{fromParameter: {from}, toParameter: {to}}, nil)
}

// Plan predicts the effect of changed policies and of drains. Only the leader answers.
func (c *Client) Plan(ctx context.Context, request explain.PlanRequest) (explain.Plan, error) {
	return post[explain.Plan](ctx, c, planRoute, request)
}

// Simulate predicts the effect of losing regions or clusters. Only the leader answers.
func (c *Client) Simulate(ctx context.Context, request explain.SimulateRequest) ([]explain.Simulation, error) {
	return post[[]explain.Simulation](ctx, c, simulateRoute, request)
}

// StatusError is a response with a status other than 200.
type StatusError struct {
	Code int
	// Message is the start of the response's body.
	Message string
}

func (e *StatusError) Error() string {
	if e.Code == http.StatusNotFound || e.Code == http.StatusMethodNotAllowed {
		return "it runs an older version that does not support this request: upgrade it"
	}
	return cmp.Or(e.Message, fmt.Sprintf("HTTP status %d", e.Code))
}

func post[Response, Request any](ctx context.Context, c *Client, r route, request Request) (response Response, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return response, fmt.Errorf("encoding the request: %w", err)
	}
	return call[Response](ctx, c, r, nil, bytes.NewReader(body))
}

func call[Response any](ctx context.Context, c *Client, r route, query url.Values, body io.Reader) (response Response, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	target := c.base.JoinPath(r.path) //nolint:gosec // the path is a constant of this package
	target.RawQuery = query.Encode()
	request, err := http.NewRequestWithContext(ctx, r.method, target.String(), body)
	if err != nil {
		return response, fmt.Errorf("querying %s: %w", c.name, err)
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	got, err := c.transport.RoundTrip(request)
	if err != nil {
		return response, fmt.Errorf("querying %s: %w", c.name, err)
	}
	defer func() { _ = got.Body.Close() }()
	if got.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(io.LimitReader(got.Body, maxErrorBytes)) // the status alone will do
		return response, fmt.Errorf("querying %s: %w", c.name, &StatusError{Code: got.StatusCode, Message: strings.TrimSpace(string(message))})
	}
	if err := json.NewDecoder(got.Body).Decode(&response); err != nil {
		return response, fmt.Errorf("reading the response of %s: %w", c.name, err)
	}
	return response, nil
}

var authorityRoute = route{http.MethodGet, "/v1/authority", QueryTimeout}

// Authority returns the authors, the members' locations, and what authors have signed. The policies called
// policy, which is namespace/name or empty, come with their spec. Only the leader answers.
func (c *Client) Authority(ctx context.Context, policy string) (explain.Authority, error) {
	return call[explain.Authority](ctx, c, authorityRoute, url.Values{policyParameter: {policy}}, nil)
}

var certificatesRoute = route{http.MethodGet, "/v1/certificates", QueryTimeout}

// Certificates returns the certificates that the operator uses, without their keys.
func (c *Client) Certificates(ctx context.Context) (explain.Certificates, error) {
	return call[explain.Certificates](ctx, c, certificatesRoute, nil, nil)
}

var dnsRoute = route{http.MethodGet, "/v1/dns", QueryTimeout}

// DNS has the operator resolve the zone clusterset.local through the cluster's DNS now.
func (c *Client) DNS(ctx context.Context) (explain.DNS, error) {
	return call[explain.DNS](ctx, c, dnsRoute, nil, nil)
}

var ignoredExportsRoute = route{http.MethodGet, "/v1/ignored-exports", QueryTimeout}

// IgnoredExports returns the exports of "namespace/name" that an author's rule forbids. Unlike Explain it
// also answers for a service without a route.
func (c *Client) IgnoredExports(ctx context.Context, service string) ([]explain.IgnoredExport, error) {
	return call[[]explain.IgnoredExport](ctx, c, ignoredExportsRoute, url.Values{serviceParameter: {service}}, nil)
}

var importRoute = route{http.MethodGet, "/v1/import", QueryTimeout}

// Import says why "namespace/name" has no ServiceImport that leads to the gateways. Only the leader answers.
func (c *Client) Import(ctx context.Context, service string) (explain.Import, error) {
	return call[explain.Import](ctx, c, importRoute, url.Values{serviceParameter: {service}}, nil)
}

var removalRoute = route{http.MethodGet, "/v1/removal", QueryTimeout}

// Removal returns what removing a cluster would do, or how far it has come. Only the leader answers.
func (c *Client) Removal(ctx context.Context, cluster federation.ClusterName) (explain.Removal, error) {
	return call[explain.Removal](ctx, c, removalRoute, url.Values{clusterParameter: {string(cluster)}}, nil)
}

// MaxRawBytes is the longest response that Raw reads.
const MaxRawBytes = 32 << 20

// Raw returns the body of any GET route on an operator's or a gateway's admin port, such as /metrics.
func (c *Client) Raw(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base.JoinPath(path).String(), nil) //nolint:gosec // callers name fixed routes
	if err != nil {
		return nil, fmt.Errorf("querying %s: %w", c.name, err)
	}
	got, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("querying %s: %w", c.name, err)
	}
	defer func() { _ = got.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(got.Body, MaxRawBytes+1))
	switch {
	case got.StatusCode != http.StatusOK:
		message := strings.TrimSpace(string(body[:min(len(body), maxErrorBytes)]))
		return nil, fmt.Errorf("querying %s: %w", c.name, &StatusError{Code: got.StatusCode, Message: message})
	case err != nil:
		return nil, fmt.Errorf("reading the response of %s: %w", c.name, err)
	case len(body) > MaxRawBytes:
		return nil, fmt.Errorf("the response of %s to %s is longer than %d MiB", c.name, path, MaxRawBytes>>20)
	}
	return body, nil
}
