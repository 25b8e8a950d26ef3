package gateway_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// answersLate hangs until net/http has read the client's end, and then answers with a body of the given size.
func answersLate(size int) illness {
	return illness{http: func(_ int64, w http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		_, _ = w.Write(make([]byte, size))
	}}
}

// lateCase is a way from HTTP clients to HTTP pods, on a port that the gateways carry as plain TCP.
type lateCase struct {
	at       placement
	size     int           // of the late answer's body
	rtt      time.Duration // between the gateways
	replicas bool          // the pod is one of three, instead of its cluster's only one
	plainTLS bool          // clients dial the exporter's gateway, without a tunnel
}

// start returns a service whose near pod can be made to answer late. The far pod's count includes all other pods.
func (c lateCase) start(t *testing.T) (*brownout, *http.Transport) {
	t.Helper()
	late, transport := answersLate(c.size), &http.Transport{DisableKeepAlives: true, DialContext: new(net.Dialer).DialContext}
	b := &brownout{near: late.start(t), far: late.start(t), client: &http.Client{Transport: transport}}
	e := httpExport{appProtocol: "tcp", degraded: byDefault, pods: []string{b.near.address}, spare: []string{b.far.address}}
	if c.replicas {
		e.pods, e.spare = append(e.pods, b.far.address, late.serveHTTP(t, b.far)), nil
	}
	b.httpImport = c.at.importsWithoutStalls(t, e)
	if c.rtt > 0 {
		var slow slowLink
		slow.rtt.Store(int64(c.rtt))
		via := slow.before(t, b.exporter.address)
		link(t, b.consumer, b.exporter, via)
		await(t, "the slow path", func() bool {
			return slices.ContainsFunc(b.consumer.gw.Paths(), func(v tunnel.View) bool { return v.Address == via && v.State == table.PathUp })
		})
	}
	if c.plainTLS {
		config := b.consumer.identity.ClientConfig(identity.Exactly(id(b.exporter.cluster, identity.RoleGateway)), checkoutName)
		b.address, transport.DialContext = b.exporter.address, (&tls.Dialer{Config: config}).DialContext
	}
	return b, transport
}

func TestAServerThatAnswersOnlyAfterItsClientGaveUpIsLeft(t *testing.T) {
	t.Parallel()
	together(t, map[string]lateCase{
		"cluster":                {at: throughPair},
		"local cluster":          {at: ownCluster},
		"pod":                    {at: throughPair, replicas: true},
		"local pod":              {at: ownCluster, replicas: true},
		"distant pod":            {at: throughPair, replicas: true, rtt: 150 * time.Millisecond},
		"pod with a long answer": {at: throughPair, replicas: true, size: 256 << 10},
		"pod without a tunnel":   {at: throughPair, replicas: true, plainTLS: true},
	}, func(t *testing.T, c lateCase) {
		b, _ := c.start(t)
		b.load(t, posts(time.Second))
		b.split(t, 40)
		b.near.ill.Store(true)
		if !c.replicas {
			b.await(t, "move", func() bool { d := b.evidence(); return d.Moved == 1000 && d.Symptom == federation.SymptomAbandoned })
		}
		b.await(t, "58 of 60 calls at the healthy pods", func() bool { return b.split(t, 60) >= 58 })
	})
}

// Only the near pod waits for the client's end, so it would be left if those calls counted as failed.
func TestAClientThatHalfClosesAndReadsOnHasNotFailed(t *testing.T) {
	t.Parallel()
	together(t, map[string]lateCase{
		"cluster":              {at: throughPair},
		"local cluster":        {at: ownCluster},
		"pod":                  {at: throughPair, replicas: true},
		"local pod":            {at: ownCluster, replicas: true},
		"pod without a tunnel": {at: throughPair, replicas: true, plainTLS: true},
	}, func(t *testing.T, c lateCase) {
		b, transport := c.start(t)
		b.near.ill.Store(true)
		b.load(t, func(ctx context.Context, b *brownout, _ int64) {
			if got, err := halfClosingGet(ctx, transport, b.address); ctx.Err() == nil && (err != nil || !strings.HasPrefix(got, "HTTP/1.1 200")) {
				t.Errorf("a client has got %q, %v", got, err)
			}
		})
		b.split(t, 60)
		if c.replicas {
			b.await(t, "12 of 60 calls at the pod that waits", func() bool { return b.split(t, 60) <= 48 })
		} else {
			b.wantNoMove(t)
		}
	})
}

// halfClosingGet sends a request, ends its output as late as a client that gives up, and reads the answer.
func halfClosingGet(ctx context.Context, transport *http.Transport, address string) (string, error) {
	c, err := transport.DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: checkout\r\n\r\n")
	linger(ctx, 2*degraded.Impatient)
	_ = c.(tunnel.Local).CloseWrite()
	got, err := io.ReadAll(c)
	return string(got), err
}
