package etcdclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// The defaults of a Config.
const (
	DefaultRequestTimeout = 5 * time.Second
	DefaultFirstRetry     = 200 * time.Millisecond
	DefaultLongestRetry   = 5 * time.Second
)

// Config says how to reach the store.
type Config struct {
	// Endpoints are "https://host:port" or "host:port".
	Endpoints []string
	// TLS is nil for plain TCP.
	TLS *tls.Config
	// RequestTimeout bounds each request.
	RequestTimeout time.Duration
	// RetryMin and RetryMax bound the wait between attempts to connect.
	RetryMin, RetryMax time.Duration
	// Dial connects to a "host:port". Optional.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// ValidateEndpoints joins all faults of a list of endpoints.
func ValidateEndpoints(endpoints []string) error {
	if len(endpoints) == 0 {
		return errors.New("policystore: no endpoint given")
	}
	var errs []error
	for _, e := range endpoints {
		if u, err := url.Parse(e); strings.Contains(e, "://") && (err != nil || u.Host == "") {
			errs = append(errs, fmt.Errorf("policystore: endpoint %q: want https://host:port", e))
		}
	}
	return errors.Join(errs...)
}

// Addresses lists the endpoints for a message.
func (c Config) Addresses() string { return strings.Join(c.Endpoints, ", ") }

// WithTimeout returns the context for one request.
func (c Config) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.RequestTimeout)
}

// MaxResponseBytes bounds one response of the store: a page of the largest values.
const MaxResponseBytes = PageSize*(schema.MaxValueBytes+1024) + 1<<20

// window is the HTTP/2 flow-control window: enough for 40 MB/s at a round trip of 100 ms. It is
// fixed because gRPC's own estimate would cost a ping and its answer for each change.
const window = 4 << 20

// DialOptions make gRPC use dial, if it is not nil, and the ServerName of trust, if it has one. gRPC
// would replace that name with each endpoint's host.
func DialOptions(trust *tls.Config, dial func(ctx context.Context, address string) (net.Conn, error)) []grpc.DialOption {
	var options []grpc.DialOption
	if dial != nil {
		options = append(options, grpc.WithContextDialer(dial))
	}
	if trust != nil && trust.ServerName != "" {
		options = append(options, grpc.WithAuthority(trust.ServerName))
	}
	return options
}

// NewClient returns a client that connects in the background, until ctx ends or it is closed.
func (c Config) NewClient(ctx context.Context) (*clientv3.Client, error) {
	scheme := "http://"
	if c.TLS != nil {
		scheme = "https://"
	}
	endpoints := make([]string, len(c.Endpoints))
	for i, e := range c.Endpoints {
		endpoints[i] = e
		if !strings.Contains(e, "://") {
			endpoints[i] = scheme + e
		}
	}
	options := []grpc.DialOption{grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window), grpc.WithConnectParams(grpc.ConnectParams{ // gRPC would wait up to two minutes between its attempts
		Backoff:           backoff.Config{BaseDelay: c.RetryMin, Multiplier: 1.6, Jitter: 0.2, MaxDelay: min(c.RetryMax, 2*time.Second)},
		MinConnectTimeout: 4 * time.Second, // TCP, TLS and HTTP/2 take a round trip each
	})}
	options = append(options, DialOptions(c.TLS, c.Dial)...)
	client, err := clientv3.New(clientv3.Config{
		Context:     ctx,
		Endpoints:   endpoints,
		TLS:         c.TLS,
		DialTimeout: c.RequestTimeout,
		// The server tolerates no pings more frequent than one in 5 s.
		DialKeepAliveTime:    5 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		MaxCallRecvMsgSize:   MaxResponseBytes,
		Logger:               zap.NewNop(),
		DialOptions:          options,
	})
	if err != nil {
		return nil, fmt.Errorf("policy store client: %w", err)
	}
	return client, nil
}
