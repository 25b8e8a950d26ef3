package server

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
)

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

// hinted is what the transport was last given for a peer.
type hinted struct {
	urls []string
	at   time.Time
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

// spareMisdirected keeps a peer running that has dialled this member at another's former address. etcd answers
// such a message with 403, on which the sender takes itself for removed.
func spareMisdirected(etcd *etcdserver.EtcdServer) func(*http.Response) error {
	return func(r *http.Response) error {
		from, err := types.IDFromString(r.Request.Header.Get("X-Server-From"))
		if r.StatusCode == http.StatusForbidden && err == nil && !etcd.IsIDRemoved(uint64(from)) {
			r.StatusCode = http.StatusServiceUnavailable
		}
		return nil
	}
}
