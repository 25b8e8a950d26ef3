package servicebind_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// All tests share one API server, with Kubernetes' controllers of endpoints and the operator's of bindings and exports.
var (
	server     *controllertest.APIServer
	kube       client.Client
	kubeconfig string
	exported   = &exports{endpoints: map[federation.ServiceName][]string{}, published: map[federation.ServiceName]federation.Export{}}
)

func TestMain(m *testing.M) {
	testneed.RequireForPackage(testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	if err := withCluster(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func withCluster(m *testing.M) (err error) {
	if server, err = controllertest.Start(controllertest.MCS); err != nil {
		return err
	}
	defer func() { _ = server.Stop() }()
	dir, err := os.MkdirTemp("", "servicebind-test-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	server.Config.WarningHandler = rest.NoWarnings{} // on Endpoints, which are deprecated
	kube, kubeconfig = server.Client, filepath.Join(dir, "kubeconfig")
	path, err := controllertest.Asset("kube-controller-manager")
	err = errors.Join(err, os.Setenv("KUBECACHEDIR", dir), kube.Create(context.Background(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node"}}),
		server.WriteKubeconfig(kubeconfig))
	if err != nil {
		return err
	}
	manager := exec.Command(path, "--kubeconfig", kubeconfig, "--controllers=endpoint,endpointslice,endpointslicemirroring",
		"--leader-elect=false", "--secure-port=0", "--kube-api-qps=1000", "--kube-api-burst=1000")
	if err := manager.Start(); err != nil {
		return err
	}
	defer func() { _, _ = manager.Process.Kill(), manager.Wait() }()
	if err := startOperator(); err != nil {
		return err
	}
	if m.Run() != 0 {
		err = errors.New("tests failed")
	}
	return errors.Join(err, stopOperator())
}

func operator() (ctrl.Manager, error) {
	mgr, err := ctrl.NewManager(server.Config, ctrl.Options{Scheme: controllers.Scheme(), Metrics: metrics.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)}})
	if err != nil {
		return nil, err
	}
	err = export.NewController(mgr.GetClient(), mgr.GetEventRecorder("test"), exported, mgr.Elected(), nil).Register(mgr)
	for _, c := range controllers.All(mgr, controllers.Deps{}) {
		if c.Name() == "binding" {
			err = errors.Join(err, c.Register(mgr))
		}
	}
	return mgr, err
}

// exports is an engine that keeps what the export controller tells the federation.
type exports struct {
	mu        sync.Mutex
	endpoints map[federation.ServiceName][]string
	published map[federation.ServiceName]federation.Export
	fenced    []federation.ServiceName
	rules     []federation.ExportRules
	changed   chan struct{}
}

func (e *exports) Subscribe() (<-chan struct{}, func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.changed = make(chan struct{}, 1)
	return e.changed, func() {}
}

func (e *exports) View() *reconcile.View {
	e.mu.Lock()
	defer e.mu.Unlock()
	v := &reconcile.View{
		Configured: true, StoreSynced: true, Self: "us-east", ExportRules: e.rules,
		Exports: map[federation.ServiceName][]federation.Export{}, Fences: map[federation.ServiceName]federation.Fence{},
	}
	for name, x := range e.published {
		v.Exports[name] = []federation.Export{x}
	}
	for _, name := range e.fenced {
		v.Fences[name] = federation.Fence{State: federation.FenceClosed}
	}
	return v
}

func (e *exports) SetExport(_ context.Context, x federation.Export) (federation.Export, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.published[x.Service] = x
	return x, nil
}

func (e *exports) RemoveExport(_ context.Context, name federation.ServiceName) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.published, name)
	return nil
}

func (e *exports) SetSharedAccess(context.Context, access.Shared) error { return nil }

func (e *exports) SetEndpoints(name federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.endpoints[name] = ports[port].Ready
}

func (e *exports) RemoveEndpoints(name federation.ServiceName) { e.SetEndpoints(name, nil) }

func (e *exports) fence(name federation.ServiceName) {
	e.change(func() { e.fenced = append(e.fenced, name) })
}

func (e *exports) change(view func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	view()
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

func (e *exports) of(name federation.ServiceName) (federation.Export, []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.published[name], e.endpoints[name]
}
