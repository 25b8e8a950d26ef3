package lasttable

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var (
	own  = Owner{Federation: "prod", Cluster: "us-east", TrustDomain: "mesh.example.org"}
	port = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
)

func sample(sequence uint64) table.Table {
	return table.Table{
		Version: table.Version{Epoch: 3, Feeder: "op-1", Sequence: sequence}, Self: "us-east", Federation: "prod",
		Peers:  map[federation.ClusterName]table.Peer{"eu-west": {Cluster: "eu-west", Region: "eu", TrustDomain: "partner.example.org"}},
		Routes: map[federation.ServicePort]table.Route{},
		Served: map[federation.ServicePort]table.Served{port: {Port: port, Endpoints: []string{"10.0.0.1:8080"}, ProxyProtocol: true, Limit: 7}},
		Bundles: map[federation.TrustDomain][]byte{
			"mesh.example.org": []byte("ours"), "partner.example.org": []byte("theirs"),
		},
	}
}

func TestATableIsReadAsItWasKeptWithoutOurOwnBundle(t *testing.T) {
	path, now := filepath.Join(t.TempDir(), name), time.Now()
	if err := save(path, own, sample(1), now); err != nil {
		t.Fatal(err)
	}
	got, saved, err := load(path, own, now.Add(MaxAge-time.Minute))
	if err != nil || now.Sub(saved) > time.Second {
		t.Fatal(saved, err)
	}
	want := sample(1)
	delete(want.Bundles, own.TrustDomain)
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
}

func TestWhatCannotBeTrustedIsRefused(t *testing.T) {
	path, now := filepath.Join(t.TempDir(), name), time.Now()
	if err := save(path, own, sample(1), now); err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	changed := append([]byte{}, good...)
	changed[len(changed)/2]++
	for name, c := range map[string]struct {
		file []byte
		own  Owner
		now  time.Time
		want error
	}{
		"cut short":           {good[:len(good)-1], own, now, ErrDamaged},
		"cut very short":      {good[:len(format)+3], own, now, ErrDamaged},
		"changed":             {changed, own, now, ErrDamaged},
		"a later format":      {[]byte("causeway-table/2\n"), own, now, ErrFormat},
		"empty":               {nil, own, now, ErrFormat},
		"of another cluster":  {good, Owner{Federation: "prod", Cluster: "us-west"}, now, ErrForeign},
		"of another mesh":     {good, Owner{Federation: "staging", Cluster: "us-east"}, now, ErrForeign},
		"old":                 {good, own, now.Add(MaxAge + time.Minute), ErrOld},
		"from a later moment": {good, own, now.Add(-2 * time.Hour), ErrOld},
	} {
		if err := os.WriteFile(path, c.file, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := load(path, c.own, c.now); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestKeeperWritesTheLastTableBeforeItEnds(t *testing.T) {
	k := New(t.TempDir(), own, slog.New(slog.DiscardHandler))
	if _, _, err := k.Load(); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("before anything was kept: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { k.Run(ctx); close(done) }()
	for i := range uint64(100) {
		k.Save(sample(i + 1))
	}
	cancel()
	<-done
	got, _, err := k.Load()
	if err != nil || got.Version.Sequence != 100 {
		t.Fatalf("%+v, %v", got.Version, err)
	}
	if files, _ := os.ReadDir(filepath.Dir(k.path)); len(files) != 2 { // the table and its boot
		t.Errorf("%d files are left", len(files))
	}
}

func TestADirectoryThatCannotBeWrittenIsNoHarm(t *testing.T) {
	k := New(filepath.Join(t.TempDir(), "missing"), own, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	k.Save(sample(1))
	cancel()
	k.Run(ctx) // ends
}

func FuzzLoad(f *testing.F) {
	dir := f.TempDir()
	path := filepath.Join(dir, name)
	if err := save(path, own, sample(1), time.Now()); err != nil {
		f.Fatal(err)
	}
	good, _ := os.ReadFile(path)
	f.Add(good[:len(good)-sha256.Size])
	f.Add([]byte(format))
	f.Fuzz(func(t *testing.T, b []byte) {
		sum := sha256.Sum256(b) // or no input would get as far as the table
		if got, _, err := parse(slices.Concat(b, sum[:]), own, time.Now()); err == nil && (got.Self != own.Cluster || got.Federation != own.Federation) {
			t.Fatalf("a table of %s was taken", got.Self)
		}
	})
}

func TestAfterARebootNoPodHasAnAddress(t *testing.T) {
	dir, kept := t.TempDir(), sample(1)
	kept.Served[port] = table.Served{
		Port: port, Endpoints: []string{"10.0.0.1:8080"}, Drained: []string{"10.0.0.2:8080"}, Pods: map[string]string{"db-0": "10.0.0.3:8080"},
		Zones: []table.ServedZone{{Zone: "a", Endpoints: []string{"10.0.0.1:8080"}}}, Limit: 7,
	}
	kept.ServiceHealth = map[federation.ServiceName]table.ServiceHealth{port.Service: {Healthy: true, Reason: "Serving"}}
	start := func(boot string) *Keeper {
		k := New(dir, own, slog.New(slog.DiscardHandler))
		k.boot += boot
		return k
	}
	keep := func(boot string) {
		ended, end := context.WithCancel(t.Context())
		end()
		k := start(boot)
		k.Save(kept)
		k.Run(ended)
	}
	want := func(boot string, pods bool) {
		t.Helper()
		got, _, err := start(boot).Load()
		served := table.Served{Port: port, Limit: 7}
		if pods {
			served = kept.Served[port]
		}
		if err != nil || !got.Served[port].Equal(served) || got.ServiceHealth[port.Service].Healthy != pods || len(got.Peers) != 1 {
			t.Errorf("in boot %q: %+v, %v", boot, got, err)
		}
	}
	keep("")
	want("", true)
	want("next", false)
	want("next", false) // a second restart, still without an operator
	keep("next")
	want("next", true)
	if err := os.Remove(filepath.Join(dir, name+bootSuffix)); err != nil {
		t.Fatal(err)
	}
	want("of a stored table that names no boot", true)
}
