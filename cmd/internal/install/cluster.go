package install

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/removal"
)

const (
	namespace = release.Namespace
	// annotationCreated marks the namespace and the CRDs that did not exist before the installation.
	annotationCreated = api.GroupName + "/created-by"
	creator           = "causewayctl"
	fieldOwner        = client.FieldOwner(creator)
	operatorName      = "causeway-operator"
	// rootSecret holds the root CA of the chart's issuer.create.
	rootSecret = "causeway-root"
)

// Cluster is one Kubernetes cluster.
type Cluster struct {
	kube      client.Client
	clientset kubernetes.Interface
	crds      apiextensionsclient.CustomResourceDefinitionInterface
	release   *release.Client
	version   string
	say       func(format string, args ...any)
	// announced are the parts that were said to be ready, by name.
	announced map[string]bool
}

// New returns a Cluster that installs the embedded chart as the given version. say is told of
// each step, a line at a time.
func New(config *rest.Config, version string, say func(format string, args ...any)) (*Cluster, error) {
	config = rest.CopyConfig(config)
	config.WarningHandler = rest.NoWarnings{}
	scheme := controllers.Scheme()
	if err := apiextensionsv1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	kube, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	extensions, err := apiextensionsclient.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return &Cluster{
		kube: kube, clientset: clientset, crds: extensions.CustomResourceDefinitions(), release: release.New(config, version),
		version: version, say: say, announced: map[string]bool{},
	}, nil
}

// ErrUnmanaged is returned for an installation that is no Helm release.
var ErrUnmanaged = errors.New("this cluster has an installation of Causeway that is no Helm release " + release.Name +
	": upgrade it with the tool that installed it, or remove it with `causewayctl uninstall` and that tool")

// installed returns the release, or nil if Causeway is not installed.
func (c *Cluster) installed(ctx context.Context) (*release.Release, error) {
	current, err := c.release.Current(ctx)
	if err == nil {
		return &current, nil
	}
	if !errors.Is(err, release.ErrNotInstalled) {
		return nil, err
	}
	f, err := c.federation(ctx)
	if err != nil {
		return nil, err
	}
	runs, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: operatorName}, &appsv1.Deployment{})
	if err == nil && (runs || f != nil) {
		err = ErrUnmanaged
	}
	return nil, err
}

// federation returns the MeshFederation that is in force or will be, or nil.
func (c *Cluster) federation(ctx context.Context) (*api.MeshFederation, error) {
	var list api.MeshFederationList
	if err := c.kube.List(ctx, &list); ignoreAbsent(err) != nil {
		return nil, fmt.Errorf("reading the MeshFederation: %w", err)
	}
	return removal.InForceAmong(list.Items), nil
}

// exists reads an object into o, if there is one.
func (c *Cluster) exists(ctx context.Context, key client.ObjectKey, o client.Object) (bool, error) {
	err := c.kube.Get(ctx, key, o)
	if ignoreAbsent(err) != nil {
		return false, fmt.Errorf("reading %s: %w", key.Name, err)
	}
	return err == nil, nil
}

// ignoreAbsent drops the error for an object or a kind that does not exist.
func ignoreAbsent(err error) error {
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil
	}
	return err
}

func createdByUs(o client.Object) bool { return o.GetAnnotations()[annotationCreated] == creator }

// ofCauseway selects the objects of the chart.
func ofCauseway() []client.ListOption {
	return []client.ListOption{client.InNamespace(namespace), client.MatchingLabels{"app.kubernetes.io/part-of": "causeway"}}
}
