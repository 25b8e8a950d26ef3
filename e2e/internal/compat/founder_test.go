//go:build compat

package compat_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/memory"
	"github.com/causeway-mesh/causeway/controllers/tokenstore"
	"github.com/causeway-mesh/causeway/federation/testport"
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
	server := startAPIServer(t)
	kube := server.Client
	controllertest.Create(t, kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: recordedNamespace}})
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

	maps.Copy(f, readJoined(t, dir, recordedFounder, testport.Reserve(t), nil, memory.New(kube, recordedNamespace)))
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
