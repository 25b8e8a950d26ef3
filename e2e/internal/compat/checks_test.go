//go:build compat

package compat_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// checkedData is storedData with what e2e/mesh/record_checks_test.go adds.
func checkedData() []stored {
	data := storedData()
	for i, s := range data {
		more := []string{
			".Drills[*.Checks[0].Contains=us-west", ".Drills[*.Checks[0].GRPCService=shop.Quotes", ".Drills[*.ChecksOnly=true", ".Drills[*.LocalCallers=true",
			".DrillRuns[*.Proofs[0].Passed=true", ".DrillRuns[*.Proofs[0].Passed=false", ".DrillRuns[*.Checks[0].Finding=?",
			".Exports[shop/quotes]*.DrillPaths[0]=/order", ".Drains[*.Name=present",
			".Policies[*.Degraded=MoveOnFailure", ".Policies[*.Responses=true",
		}
		if s.name == "table" {
			more = []string{".Routes[shop/quotes/80].Degraded.FailuresOnly=true", ".Routes[shop/quotes/80]*.Responses=true", ".Served[shop/accounts/80].Degraded.LatencyP99=300ms"}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return append(data,
		stored{"specs", openSpecs, []string{".Drains[past].Until", ".Drains[present].From", ".Drains[future].From", ".Drills[broken].Checks[0].HTTP.Method=HEAD"}},
		stored{"kept", openKept, []string{".Kept=true", ".SameAddress=true", ".Owned=true"}},
	)
}

// openKept runs the controller beside the Services of two deleted imports. One's time is over, and the other is exported again.
func openKept(t *testing.T, dir string) facts {
	const label = "federation.causeway.dev/kept-since"
	returns, expires := federation.ServiceName{Namespace: boundNamespace, Name: "returns"}, federation.ServiceName{Namespace: boundNamespace, Name: "expires"}
	derived := func(name federation.ServiceName) *corev1.Service {
		return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: name.Namespace, Name: serviceimport.DerivedName(name)}}
	}
	cluster, kept, f := emptyAPIServer(t), derived(returns), facts{}
	kube, recorded := cluster.Client, objects(t, dir, "kept.json")
	for _, o := range recorded {
		labels, since := o.GetLabels(), time.Now()
		if o.GetName() != kept.Name {
			since = since.Add(-time.Hour)
		}
		labels[label] = strconv.FormatInt(since.Unix(), 10)
		o.SetLabels(labels)
	}
	restoreBindings(t, kube, boundNamespace, recorded)
	t.Run("expires", func(t *testing.T) { // the controller stops with it
		runController(t, cluster, "serviceimport")
		controllertest.Await(t, "the old address to be released", func() bool { return !controllertest.Exists(t, kube, derived(expires)) })
	})
	include(f, ".Kept", controllertest.Exists(t, kube, kept))

	idle, _ := controllertest.NewEngine(t, 1)
	elected := make(chan struct{})
	close(elected)
	key := client.ObjectKey{Namespace: returns.Namespace, Name: returns.Name}
	_, err := serviceimport.NewController(kube, &events.FakeRecorder{}, oneExport{idle, returns}, elected, nil).Reconcile(t.Context(), ctrl.Request{NamespacedName: key})
	must(t, err)
	var imported mcs.ServiceImport
	must(t, kube.Get(t.Context(), key, &imported))
	include(f, ".SameAddress", slices.Equal(imported.Spec.IPs, kept.Spec.ClusterIPs))
	include(f, ".Owned", controllertest.Exists(t, kube, kept) && metav1.IsControlledBy(kept, &imported))
	return f
}

// oneExport is an engine whose federation exports one service.
type oneExport struct {
	*engine.Engine
	service federation.ServiceName
}

func (e oneExport) View() *reconcile.View {
	export := federation.Export{Cluster: recordedFounder, Service: e.service, Order: 1, Ports: []federation.ExportedPort{{Name: "http", Port: 80, Protocol: federation.TCP}}}
	return &reconcile.View{Configured: true, StoreSynced: true, Self: recordedCluster, Exports: map[federation.ServiceName][]federation.Export{e.service: {export}}}
}
