package healthcheck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

const (
	// maxSearchedBody bounds the part of a body in which a drill's check looks for its text.
	maxSearchedBody = 64 << 10
	drillAgent      = "causeway-drill"
)

// Drill sends a drill's check on the connections that dial makes, to a port with an appProtocol. It returns nil for a pass.
func Drill(ctx context.Context, dial func() (net.Conn, error), appProtocol string, c federation.OrderedCheck) error {
	host, appProtocol := hostOf(c.Port.Service), strings.ToLower(appProtocol)
	switch {
	case c.Health.Protocol != "":
		return ask(ctx, dial, host, c.Health)
	case c.Request.Method == federation.MethodGRPC, c.IsProbe() && appProtocol == "grpc":
		err := ask(ctx, dial, host, federation.HealthCheck{Protocol: federation.CheckGRPC, Service: c.Request.GRPCService})
		if c.IsProbe() && errors.Is(err, errNoHealthService) {
			return nil
		}
		return err
	}
	request, err := http.NewRequestWithContext(ctx, string(c.Request.Method), "http://"+host+c.Request.Path, nil)
	if err != nil {
		return err
	}
	if request.Header.Set("User-Agent", drillAgent); c.IsProbe() {
		request.Method, request.URL.Opaque = http.MethodOptions, "*"
	}
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return dial() },
		Protocols:   new(http.Protocols), DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeader,
	}
	h2 := appProtocol == "grpc" || appProtocol == "http2" || strings.HasSuffix(appProtocol, "h2c")
	transport.Protocols.SetUnencryptedHTTP2(h2)
	transport.Protocols.SetHTTP1(!h2)
	response, err := transport.RoundTrip(request) // it follows no redirect: the export has allowed only this path
	if err != nil {
		return plain(err, "no valid HTTP response")
	}
	defer func() { _ = response.Body.Close() }()
	return judge(response, c)
}

func judge(response *http.Response, c federation.OrderedCheck) error {
	switch status := response.StatusCode; {
	case c.IsProbe() && degraded.OfStatus(status) == degraded.Failed:
		return fmt.Errorf("status %d", status)
	case !c.IsProbe() && status != int(c.Request.Status):
		return fmt.Errorf("status %d, want %d", status, c.Request.Status)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxSearchedBody))
	if err != nil {
		return plain(err, "an incomplete response")
	}
	if !bytes.Contains(body, []byte(c.Request.Contains)) {
		return errors.New("the body lacks the expected text")
	}
	return nil
}
