package adminapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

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
