package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
)

// guardsPeers reports whether the member ends its peers' TLS itself. etcd cannot be told to refuse a key, and a
// peer may write anything, so etcd then listens on loopback only.
func (c Config) guardsPeers() bool { return c.Federation != "" && c.peerScheme() == "https" }

// servePeers passes the requests of the peers whose keys are accepted to etcd, until stop is called.
func (s *Server) servePeers(etcd *embed.Etcd, keys *keyGuard) (stop func(), err error) {
	trust, err := etcd.Config().PeerTLSInfo.ServerConfig()
	if err != nil {
		return nil, err
	}
	trust.NextProtos = nil // Raft's streams are HTTP/1.1
	listener, err := tls.Listen("tcp", s.cfg.ListenPeer, trust)
	if err != nil {
		return nil, fmt.Errorf("policy store: listening for peers: %w", err)
	}
	quiet := slog.NewLogLogger(s.log.Handler(), slog.LevelDebug) // both ends log a broken stream themselves
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: etcd.Peers[0].Addr().String()})
		},
		ModifyResponse: spareMisdirected(etcd.Server), //nolint:bodyclose // the proxy closes it
		// etcd closes an idle connection without notice, and a POST on it could not be repeated.
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}, FlushInterval: -1, ErrorLog: quiet,
	}
	front := &http.Server{ReadHeaderTimeout: rafthttp.DefaultConnReadTimeout, IdleTimeout: time.Minute, ErrorLog: quiet}
	front.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refused := func() bool { return !keys.accepts(r.Context(), etcd.Server, *r.TLS) }
		if refused() {
			// Not 403, on which an etcd member takes itself for removed, and stops for good.
			http.Error(w, "this certificate is of a cluster that has left the federation", http.StatusServiceUnavailable)
			return
		}
		ctx, cancel := until(r.Context(), refused)
		defer cancel(nil)
		proxy.ServeHTTP(w, r.WithContext(ctx))
	})
	var serving sync.WaitGroup
	serving.Go(func() { _ = front.Serve(listener) }) // it ends with Close
	return func() { _ = front.Close(); serving.Wait() }, nil
}
