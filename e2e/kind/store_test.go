//go:build e2ekind

package kind_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// storeAdministration follows docs/reference/policy-store.md on the guide's store, while requests go on. Its
// authentication stays on for the later tests.
func storeAdministration(t *testing.T) {
	recordAge := []string{"--namespace", "shop", "get", "effectivepolicies", "--output", "jsonpath={.items[*].spec.maxRecordAge}"}
	underLoad(t, "store-restore", func(*kind.Load) {
		store := storeCommands(t)
		for _, cluster := range clusters() {
			store("store add-cluster --federation demo --author --coordinator --issue=false", cluster)
		}
		store("store init --federation demo")
		story.Contains(t, store("store status"), "causeway-store", lost, backup, consumer)
		story.Contains(t, store("store compact-check --federation demo"), "revision")
		story.Contains(t, store("store remove-cluster --federation demo", backup), "--yes")

		file := filepath.Join(t.TempDir(), "store.db")
		story.Contains(t, store("store backup", file), "sha256")
		patchPolicy(t, `{"maxRecordAge":"3h"}`) // what the backup lacks
		awaitOutput(t, lost, "3h0m0s", recordAge...)
		story.Contains(t, store("store add-member causeway-store --peer-url https://"+kind.StoreContainer+":2380"), kind.StoreContainer+":2380")

		restoreStore(t, file)
		awaitStore(t, "Rewound")
		story.Contains(t, storeCommands(t)("store accept --federation demo"), "accepted store")
		awaitStore(t, "Connected")
		awaitOutput(t, lost, "3h0m0s", recordAge...)
		patchPolicy(t, `{"maxRecordAge":null}`)
		awaitOutput(t, lost, "", recordAge...)
	})
}

// storeCommands returns a ctl for the store's root user, once the store answers.
func storeCommands(t *testing.T) func(command string, more ...string) string {
	t.Helper()
	address, err := kind.StoreAddress(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	certs := filepath.Join(root, "certs")
	ctl(t, consumer, "store init --store-host", address, "--certs", certs)
	access := []string{"--certs", certs, "--endpoints", "https://" + address + ":2379"}
	err = kind.Await(within(t, time.Minute), "the policy store", func(ctx context.Context) error {
		_, err := lab.Ctl(ctx, consumer, "", append(strings.Fields("store status"), access...)...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return func(command string, more ...string) string {
		t.Helper()
		return ctl(t, consumer, command, append(more, access...)...)
	}
}

// restoreStore replaces the store's data by a backup.
func restoreStore(t *testing.T, backupFile string) {
	t.Helper()
	data := filepath.Join(root, "store", "etcd")
	if err := kind.StopStore(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	story.Contains(t, ctl(t, consumer, "store restore", backupFile, "--data-dir", data), "restored")
	if err := kind.StartStore(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// awaitStore waits until every cluster gives this reason for its condition PolicyStoreReady.
func awaitStore(t *testing.T, reason string) {
	t.Helper()
	for _, cluster := range clusters() {
		awaitOutput(t, cluster, reason, "get", "meshfederation", "demo", "--output", `jsonpath={.status.conditions[?(@.type=="PolicyStoreReady")].reason}`)
	}
}
