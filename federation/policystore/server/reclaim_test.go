package server

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"

	"github.com/causeway-mesh/causeway/internal/testport"
)

const testQuota = 4 << 20

// startReclaimer returns a reclaimer that has not been started, and a write of 32 KiB that the quota applies to.
func startReclaimer(t *testing.T) (_ *reclaimer, put func(key string) error) {
	t.Helper()
	s, err := New(Config{DataDir: t.TempDir(), ListenClient: testport.Reserve(t), QuotaBytes: testQuota}, Deps{})
	if err != nil {
		t.Fatal(err)
	}
	cfg := s.etcdConfig()
	cfg.UnsafeNoFsync, cfg.TickMs, cfg.ElectionMs = true, 10, 100
	etcd, err := embed.StartEtcd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(etcd.Close)
	<-etcd.Server.ReadyNotify()
	kv := v3rpc.NewQuotaKVServer(etcd.Server)
	return &reclaimer{etcd: etcd.Server, quota: testQuota, log: slog.New(slog.DiscardHandler)}, func(key string) error {
		defer etcd.Server.Backend().ForceCommit()
		_, err := kv.Put(t.Context(), &pb.PutRequest{Key: []byte(key), Value: []byte(strings.Repeat("x", 32<<10))})
		return err
	}
}

func TestEditsOfTenTimesTheQuotaNeverFillTheStore(t *testing.T) {
	t.Parallel()
	r, put := startReclaimer(t)
	for n := range 10 * testQuota / (32 << 10) {
		if err := put("policy"); err != nil {
			t.Fatalf("edit %d: %v", n, err)
		}
		if n%8 == 0 {
			if err := r.reclaim(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestAFullStoreFreesItselfUnlessItsDataIsTheCause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		keys int
		want error
	}{"history": {keys: 4}, "data": {keys: 1000, want: errTooLargeToDefragment}} {
		r, put := startReclaimer(t)
		for n := 0; put(fmt.Sprint(n%c.keys)) == nil; { // until it is full
			n++
		}
		var err error
		for range 3 { // etcd counts freed pages with a later commit
			err = r.reclaim(t.Context())
		}
		if written := put("next") == nil; !errors.Is(err, c.want) || written != (c.want == nil) {
			t.Errorf("full of %s: %v, and takes writes: %t", name, err, written)
		}
	}
}
