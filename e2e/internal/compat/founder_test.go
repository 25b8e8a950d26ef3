//go:build compat

package compat_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// founderData is what e2e/internal/restore/record_test.go records.
func founderData() []stored {
	return []stored{{"backup", openFounderBackup, []string{
		".File[values][cluster][instanceID]", ".File[founder]", ".File[members][0]", ".File[state][", ".File[objects][",
		".Charter.Founder", ".Admissions[0].Bundle", ".Policies[1]", ".Enrolled[", ".Restored[orders].Spec.Active.Paused",
	}}}
}

// openFounderBackup decrypts the file of `causewayctl backup`, puts it into an empty cluster, and reads that as an operator does.
func openFounderBackup(t *testing.T, dir string) facts {
	server := emptyAPIServer(t)
	kube := server.Client
	ensureNamespace(t, kube, recordedNamespace)
	text := run(t, today, "go", "run", "-tags", "compat", "./cmd/internal/backup/putbackup",
		filepath.Join(dir, "founder.backup"), string(read(t, dir, "passphrase")), kubeconfig(t, server))
	var file map[string]any
	must(t, json.Unmarshal([]byte(text), &file))
	f := facts{}
	include(f, ".File", file)
	for name, value := range f {
		if len(value) > 100 { // keys, certificates and the saved copy of the store
			f[name] = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(value)))
		}
	}

	// The copy that was restored needs an operator's key, which signs its pauses. So the file's own is read.
	var raw struct{ SavedCopy []byte }
	must(t, json.Unmarshal([]byte(text), &raw))
	unpaused := memory.New(kube, metav1.NamespaceDefault)
	must(t, unpaused.Keep(t.Context(), raw.SavedCopy, time.Now()))
	maps.Copy(f, readJoined(t, dir, recordedFounder, testport.Reserve(t), nil, unpaused))
	wantPaused(t, raw.SavedCopy, memory.New(kube, recordedNamespace))
	enrolled, err := builtinstore.Enrolled(t.Context(), kube, recordedNamespace)
	must(t, err)
	include(f, ".Enrolled", enrolled)
	admitted, err := tokenstore.New(kube, kube, recordedNamespace).Status(t.Context())
	must(t, err)
	include(f, ".Admitted", admitted)
	// Drains are left out: they are restored with the rest of their time, which depends on the date.
	var policies api.RoutingPolicyList
	must(t, kube.List(t.Context(), &policies))
	for _, p := range policies.Items {
		include(f, ".Restored["+p.Name+"].Generation", p.Generation)
		include(f, ".Restored["+p.Name+"].Spec", p.Spec)
	}
	return f
}

// wantPaused checks that a restore has kept the whole saved copy of a backup, and pauses its active clusters.
func wantPaused(t *testing.T, original []byte, restored policystore.Memory) {
	t.Helper()
	data, _, err := restored.Recall(t.Context())
	must(t, err)
	want, err := policystore.MarkAsBackup(original, recordedFounder)
	must(t, err)
	if !bytes.Equal(data, want) {
		t.Error("the restored copy of the store is not that of the backup")
	}
	saved, err := policystore.ReadSavedCopy(data)
	must(t, err)
	for _, p := range saved.Policies {
		if p.Active.IsSet() != p.Active.Paused {
			t.Errorf("%s is restored with %+v", p.ID, p.Active)
		}
	}
}
