package controllertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kuberuntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/internal/crddeletion"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// CRDs that an API server may be started with, by file or folder.
const (
	Causeway    = "config/crd"
	MCS         = "crds/mcs-api.yaml"
	CertManager = "crds/cert-manager.yaml"
	// GatewayAPI is not among those that Start installs by default.
	GatewayAPI = "crds/gateway-api.yaml"
)

// patience is for busy machines: what it bounds takes seconds elsewhere.
const patience = 2 * time.Minute

// APIServer is a real one with its etcd.
type APIServer struct {
	Config *rest.Config
	// Client reads and writes past any cache.
	Client client.Client
	env    *envtest.Environment
	ports  *[3]func() // each releases one
}

// Start starts an API server with the given CRDs; none means those that Causeway needs. The
// caller calls Stop.
func Start(crds ...string) (*APIServer, error) { return start("", crds) }

// StartDualStack is Start with cluster IPs of both families, IPv4 first.
func StartDualStack(crds ...string) (*APIServer, error) {
	return start("10.96.0.0/24,fd00:96::/112", crds)
}

func start(serviceRanges string, crds []string) (*APIServer, error) {
	if len(crds) == 0 {
		crds = []string{Causeway, MCS, CertManager}
	}
	dir, err := assets("kube-apiserver", "etcd")
	if err != nil {
		return nil, err
	}
	options, err := installOptions(crds)
	if err != nil {
		return nil, err
	}
	token, tokenFile, err := writeTokenFile()
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(tokenFile) }()
	s := &APIServer{env: &envtest.Environment{
		BinaryAssetsDirectory: dir, ControlPlaneStartTimeout: patience, ControlPlaneStopTimeout: patience,
	}}
	// These two save a third of the servers' CPU time. They inherit the environment, and envtest has no other way to set it.
	s.env.ControlPlane.GetAPIServer().Configure().Set("enable-priority-and-fairness", "false").Set("token-auth-file", tokenFile)
	if err := os.Setenv("GOGC", cmp.Or(os.Getenv("GOGC"), "300")); err != nil {
		return nil, err
	}
	if serviceRanges != "" {
		s.env.ControlPlane.GetAPIServer().Configure().Set("service-cluster-ip-range", serviceRanges)
	}
	if err := s.reservePorts(); err != nil {
		return nil, err
	}
	if s.Config, err = s.env.Start(); err != nil {
		s.releasePorts()
		return nil, fmt.Errorf("starting the API server: %w", err)
	}
	s.Config.BearerToken, s.Config.CertData, s.Config.KeyData = token, nil, nil
	s.Config.QPS = -1 // no client-side rate limit, as in causewayctl
	if err := s.preload(options); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	if s.Client, err = s.NewClient(); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// NewClient is one that has not yet asked the API server for its kinds.
func (s *APIServer) NewClient() (client.Client, error) {
	return client.New(s.Config, client.Options{Scheme: Scheme()})
}

// Install adds CRDs to a running API server.
func (s *APIServer) Install(crds ...string) error {
	options, err := installOptions(crds)
	if err != nil {
		return err
	}
	_, err = envtest.InstallCRDs(s.Config, options)
	return err
}

// Uninstall takes CRDs away, with every object of their kinds, and waits until they are gone.
func (s *APIServer) Uninstall(crds ...string) error {
	options, err := installOptions(crds)
	if err != nil {
		return err
	}
	if err := envtest.UninstallCRDs(s.Config, options); err != nil {
		return err
	}
	extensions, err := apiextensionsclient.NewForConfig(s.Config)
	if err != nil {
		return err
	}
	for _, crd := range options.CRDs {
		err := wait.PollUntilContextTimeout(context.Background(), 100*time.Millisecond, patience, true, func(ctx context.Context) (bool, error) {
			_, err := crddeletion.Resume(ctx, extensions.CustomResourceDefinitions(), crd.Name)
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		})
		if err != nil {
			return fmt.Errorf("waiting for CRD %s to go: %w", crd.Name, err)
		}
	}
	return nil
}

// Stop ends API server and etcd.
func (s *APIServer) Stop() error {
	defer s.releasePorts()
	return s.env.Stop()
}

// Run is a TestMain's: it starts an API server with every CRD, sets kube to its
// client, runs the tests, and returns the exit code. Before `make assets`, it skips them all.
func Run(m *testing.M, kube *client.Client) int { return RunWith(m, kube) }

// RunWith is Run with the given CRDs.
func RunWith(m *testing.M, kube *client.Client, crds ...string) int {
	testneed.RequireForPackage(testneed.Assets())
	s, err := Start(crds...)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = s.Stop() }()
	*kube = s.Client
	return m.Run()
}

// Scheme knows the kinds that the controllers touch.
func Scheme() *kuberuntime.Scheme {
	s := kuberuntime.NewScheme()
	for _, add := range []func(*kuberuntime.Scheme) error{clientgoscheme.AddToScheme, api.AddToScheme, mcs.AddToScheme, certmanager.AddToScheme, gatewayapi.Install} {
		if err := add(s); err != nil {
			panic(err) // two types of one kind: a fault of the build
		}
	}
	return s
}

// Namespace makes one of its own for a test; its name begins with prefix.
func Namespace(t testing.TB, kube client.Client, prefix string) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: prefix + "-"}}
	if err := kube.Create(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	return ns.Name
}

// Create creates o, without its status.
func Create(t testing.TB, kube client.Client, o client.Object) {
	t.Helper()
	if err := kube.Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
}

// CreateWithStatus creates o as some controller that does not run has left it.
func CreateWithStatus(t testing.TB, kube client.Client, o client.Object) {
	t.Helper()
	status := o.DeepCopyObject().(client.Object) //nolint:errcheck // the same type
	if err := kube.Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	status.SetResourceVersion(o.GetResourceVersion())
	if err := kube.Status().Update(t.Context(), status); err != nil {
		t.Fatal(err)
	}
}

// Exists says whether o is there, and reads it.
func Exists(t testing.TB, kube client.Client, o client.Object) bool {
	t.Helper()
	err := kube.Get(t.Context(), client.ObjectKeyFromObject(o), o)
	if client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return err == nil
}

// Delete deletes o; a finalizer may keep it.
func Delete(t testing.TB, kube client.Client, o client.Object) {
	t.Helper()
	if err := kube.Delete(t.Context(), o); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
}

// root of the repository: the nearest directory with a go.mod, from the package under test upwards.
func root() string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// assets is the folder of built parts: KUBEBUILDER_ASSETS or bin/.
func assets(names ...string) (string, error) {
	dir := os.Getenv("KUBEBUILDER_ASSETS")
	if dir == "" {
		dir = filepath.Join(root(), "bin")
	}
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return "", fmt.Errorf("%w: run `make assets` first", err)
		}
	}
	return dir, nil
}

// Asset returns the path of a program that `make assets` builds: from KUBEBUILDER_ASSETS if that has it, or else from bin/.
func Asset(name string) (string, error) {
	if dir, err := assets(name); err == nil {
		return filepath.Join(dir, name), nil
	}
	path := filepath.Join(root(), "bin", name)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%w: run `make assets build` first", err)
	}
	return path, nil
}
