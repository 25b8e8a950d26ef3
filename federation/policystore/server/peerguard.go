package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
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

// hintEvery is how often Config.PeerHintsFile is read. It is longer than etcd's dial timeout, so a peer that has
// been active for that long has no stream that fails.
const hintEvery = 5 * time.Second

// followHints has unreachable peers dialled at the addresses of Config.PeerHintsFile too, until stop is called.
// Only the transport learns them: the membership must stay the same in all members.
func (s *Server) followHints(ctx context.Context, etcd *etcdserver.EtcdServer) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		tick := time.NewTicker(hintEvery)
		defer tick.Stop()
		given := map[types.ID]hinted{}
		for {
			if err := applyHints(etcd, s.cfg.PeerHintsFile, given); err != nil && !errors.Is(err, fs.ErrNotExist) {
				s.log.Warn("policy store cannot use the further addresses of its peers", "file", s.cfg.PeerHintsFile, "error", err)
			}
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	return func() { cancel(); following.Wait() }
}

func applyHints(etcd *etcdserver.EtcdServer, file string, given map[types.ID]hinted) error {
	text, err := os.ReadFile(file) //nolint:gosec // the administrator's path
	if err != nil || len(text) == 0 {
		return err
	}
	hints, err := types.NewURLsMap(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	transport, ok := raftTransport(etcd)
	if !ok {
		return errors.New("this version of etcd keeps its Raft transport elsewhere")
	}
	for _, m := range etcd.Cluster().Members() {
		further := slices.DeleteFunc(hints[m.Name].StringSlice(), func(u string) bool {
			return slices.Contains(m.PeerURLs, u) || !strings.HasPrefix(u, "https://") // only a certificate proves a hint
		})
		if since := transport.ActiveSince(m.ID); len(further) == 0 || !since.IsZero() && time.Since(since) > hintEvery {
			continue
		}
		// A snapshot or a replayed log resets the URLs, so they are given again. etcd then begins with the first,
		// so it gets the time to try them all.
		urls, last := slices.Concat(further, m.PeerURLs), given[m.ID]
		if !slices.Equal(urls, last.urls) || time.Since(last.at) > time.Duration(len(urls))*hintEvery {
			transport.UpdatePeer(m.ID, urls)
			given[m.ID] = hinted{urls, time.Now()}
		}
	}
	return nil
}

// raftTransport reads an unexported field, because etcd's API changes a peer's address only with a quorum.
// TestTheStoreHealsWhenAllClustersWakeAtNewAddresses fails if an upgrade of etcd moves the field.
func raftTransport(etcd *etcdserver.EtcdServer) (rafthttp.Transporter, bool) {
	node := reflect.ValueOf(etcd).Elem().FieldByName("r")
	if node.Kind() != reflect.Struct {
		return nil, false
	}
	field := node.FieldByName("transport")
	if !field.IsValid() {
		return nil, false
	}
	return reflect.TypeAssert[rafthttp.Transporter](reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem())
}
