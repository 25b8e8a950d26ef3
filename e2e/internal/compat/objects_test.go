//go:build compat

package compat_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	meshfederation "github.com/causeway-mesh/causeway/controllers/member/federation"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// openFounder reads the founder's Secrets and ConfigMaps.
func openFounder(t *testing.T, dir string) facts {
	kube, owner := restoreCluster(t, dir, recordedFounder)
	f := sharedFacts(t, kube, owner)

	enrolled, err := builtinstore.Enrolled(t.Context(), kube, recordedNamespace)
	must(t, err)
	include(f, ".Enrolled", enrolled)
	root, _, err := builtinstore.AsRoot(t.Context(), kube, recordedNamespace)
	must(t, err)
	include(f, ".Root.Endpoints", root.Endpoints)
	include(f, ".Root.ServerName", root.TLS.ServerName)

	tokens, err := tokenstore.New(kube, kube, recordedNamespace).List(t.Context())
	must(t, err)
	for _, record := range tokens {
		include(f, ".Tokens["+record.ID+"]", record)
	}
	return f
}

// openMember reads the member's Secrets and ConfigMaps, with no store to ask.
func openMember(t *testing.T, dir string) facts {
	kube, owner := restoreCluster(t, dir, recordedMember)
	f := sharedFacts(t, kube, owner)
	maps.Copy(f, readJoined(t, dir, recordedMember, testport.Reserve(t), nil, memory.New(kube, recordedNamespace)))

	if root, _, err := builtinstore.AsRoot(t.Context(), kube, recordedNamespace); !errors.Is(err, builtinstore.ErrAbsent) { // it is an author
		must(t, err)
		include(f, ".Root.Endpoints", root.Endpoints)
		include(f, ".Root.Chain", root.TLS.Certificates[0].Certificate)
	}

	// Only the controller reads what the inviter has answered.
	settings := settingsOf(t, kube, owner)
	include(f, ".Settings.Authors", settings.Authors)
	include(f, ".Settings.Locations", settings.Locations)
	include(f, ".Settings.Bundles", settings.Bundles)
	include(f, ".Settings.StoreEndpoints", settings.StoreEndpoints)
	include(f, ".Settings.StoreCA", settings.StoreCA)
	include(f, ".Settings.StoreCert", settings.StoreCert)
	return f
}

// settingsOf returns what the controller makes of a cluster's objects. As a standby it writes nothing and asks nobody.
func settingsOf(t *testing.T, kube client.Client, owner *api.MeshFederation) engine.Settings {
	t.Helper()
	idle, _ := controllertest.NewEngine(t, 1)
	e := &unconfigured{Engine: idle}
	_, err := meshfederation.NewController(meshfederation.Deps{Client: kube, Reader: kube, Events: &events.FakeRecorder{}, Engine: e, Namespace: recordedNamespace, Elected: make(chan struct{})}).
		Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(owner)})
	must(t, err)
	return e.settings
}

// unconfigured keeps the settings from an engine, which would dial the recorded addresses.
type unconfigured struct {
	*engine.Engine
	settings engine.Settings
}

func (e *unconfigured) Configure(s engine.Settings) error {
	e.settings = s
	return nil
}

// sharedFacts are of the objects that founder and member both have.
func sharedFacts(t *testing.T, kube client.Client, owner *api.MeshFederation) facts {
	t.Helper()
	f := facts{}
	config, err := builtinstore.ReadConfig(t.Context(), kube, recordedNamespace)
	must(t, err)
	include(f, ".Config", config)
	store, err := builtinstore.ReadStatus(t.Context(), kube, recordedNamespace)
	must(t, err)
	include(f, ".Store", store)
	admitted, err := tokenstore.New(kube, kube, recordedNamespace).Status(t.Context())
	must(t, err)
	include(f, ".Admitted", admitted)
	status, err := rotation.NewClient(kube, recordedNamespace).Status(t.Context())
	must(t, err)
	include(f, ".Rotation", status)

	// The saved updates add roots and retired keys to the bundles that there are.
	s := engine.Settings{
		Federation: recordedFederation, Cluster: federation.ClusterName(owner.Spec.Cluster.Name), TrustDomain: federation.TrustDomain(owner.Spec.TrustDomain),
		Bundles: map[federation.TrustDomain][]byte{ownDomain(recordedFounder): {}, ownDomain(recordedMember): {}},
	}
	must(t, rotation.Apply(t.Context(), kube, recordedNamespace, owner, &s))
	include(f, ".Bundles", s.Bundles)
	include(f, ".Rotated", s.Rotated)
	return f
}

// restoreCluster returns an API server with a cluster's MeshFederation, Secrets and ConfigMaps.
func restoreCluster(t *testing.T, dir string, cluster federation.ClusterName) (client.Client, *api.MeshFederation) {
	t.Helper()
	kube, owner := apiServer(t), &api.MeshFederation{}
	ensureNamespace(t, kube, recordedNamespace)
	for _, o := range objects(t, dir, string(cluster)+".json") { // the MeshFederation is the first
		references := o.GetOwnerReferences()
		for i := range references {
			references[i].UID = owner.UID
		}
		o.SetOwnerReferences(references)
		controllertest.Create(t, kube, &o)
		if o.GetKind() == "MeshFederation" {
			must(t, kube.Get(t.Context(), client.ObjectKeyFromObject(&o), owner))
		}
	}
	return kube, owner
}

// TestUnreadObjectsAreCaught renames objects and keys, which the readers take for absent without an error.
func TestUnreadObjectsAreCaught(t *testing.T) {
	dir := unpacked(t, "testdata/31fdecf/joined")
	rename := strings.NewReplacer(`"membership.json"`, `"other.json"`, `"causeway-key-updates"`, `"other-updates"`)
	must(t, os.WriteFile(filepath.Join(dir, "us-west.json"), []byte(rename.Replace(string(read(t, dir, "us-west.json")))), 0o600))
	breaks := lost(stored{name: "member"}.expected(t, dir), openMember(t, dir))
	for _, want := range []string{".Settings.Authors[0] is gone", ".Bundles[" + string(ownDomain(recordedFounder)) + "] was"} {
		if !slices.ContainsFunc(breaks, func(b string) bool { return strings.HasPrefix(b, want) }) {
			t.Errorf("got the breaks %q, want %q among them", breaks, want)
		}
	}
}
