//go:build compat

package compat_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// openStore starts a policy store on the release's data directory.
func openStore(t *testing.T, dir string) facts {
	return readState(t, dir, serve(t, filepath.Join(dir, "data")), nil)
}

// openBackup restores the release's backup.
func openBackup(t *testing.T, dir string) facts {
	return readState(t, dir, serve(t, restored(t, dir)), nil)
}

// restored returns a data directory that was made from the backup in dir.
func restored(t *testing.T, dir string) string {
	t.Helper()
	data := t.TempDir()
	_, err := admin.RestoreBackup(admin.Restore{File: filepath.Join(dir, "backup.db"), DataDir: data})
	must(t, err)
	return data
}

// openKnown starts a client from the causeway-known ConfigMaps, with no store to ask.
func openKnown(t *testing.T, dir string) facts {
	kube := apiServer(t)
	ensureNamespace(t, kube, recordedNamespace)
	for _, o := range objects(t, dir, "configmaps.json") {
		controllertest.Create(t, kube, &o)
	}
	return readState(t, dir, testport.Reserve(t), memory.New(kube, recordedNamespace))
}

// background runs f until the test ends; the channel is closed when f has returned.
func background(t *testing.T, f func(context.Context) error) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := f(t.Context()); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-done })
	return done
}

// serve returns the address of a policy store on a data directory.
func serve(t *testing.T, data string) string {
	t.Helper()
	cfg := server.DefaultConfig()
	cfg.DataDir = data
	return serveWith(t, cfg)
}

func serveWith(t *testing.T, cfg server.Config) string {
	t.Helper()
	cfg.ListenClient = testport.Reserve(t)
	store, err := server.New(cfg, server.Deps{})
	must(t, err)
	select {
	case <-store.Ready():
	case <-background(t, store.Run):
		t.Fatal("the policy store did not start")
	}
	return cfg.ListenClient
}

// readState reads as an operator does, and verifies every signature.
func readState(t *testing.T, dir, address string, known policystore.Memory) facts {
	t.Helper()
	trust := identity.NewSource()
	must(t, trust.SetBundle(recordedDomain, renewedRoot(t, read(t, dir, "roots.pem"))))
	cfg := policystore.DefaultConfig()
	cfg.Cluster, cfg.Endpoints = recordedCluster, []string{address}
	return readStateWith(t, cfg, policystore.Deps{Memory: known, VerifyChain: trust.VerifyRested})
}

func readStateWith(t *testing.T, cfg policystore.Config, deps policystore.Deps) facts {
	t.Helper()
	cfg.Federation = recordedFederation
	deps.Log = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	deps.Certificate = func() (*tls.Certificate, error) { return nil, policystore.ErrNoSigner }
	client, err := policystore.New(cfg, deps)
	must(t, err)
	background(t, client.Run)
	controllertest.Await(t, "the state to be read", func() bool { return client.State().Revision > 0 })
	state := client.State()
	state.Presence = nil    // it ends with its lease
	if deps.Memory == nil { // these depend on when the store is read
		state.DrainsSeen, state.Revision, state.ContentRevision = nil, 0, 0
	}
	return factsOf(state)
}

// renewedRoot is the last certificate of a chain, valid now: the recorded one expires. Only the
// name and public key of a trusted root count, so any key may sign it.
func renewedRoot(t *testing.T, chain []byte) []byte {
	t.Helper()
	var der []byte
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		der = block.Bytes
	}
	root, err := x509.ParseCertificate(der)
	must(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	root.NotBefore, root.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	der, err = x509.CreateCertificate(rand.Reader, root, &x509.Certificate{RawSubject: root.RawSubject}, root.PublicKey, key)
	must(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
