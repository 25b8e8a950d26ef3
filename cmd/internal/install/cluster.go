package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/platform"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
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

func (c *Cluster) topology(ctx context.Context) (topology, error) {
	var nodes metav1.PartialObjectMetadataList
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := c.kube.List(ctx, &nodes); err != nil {
		return topology{}, fmt.Errorf("reading the nodes' labels: %w", err)
	}
	regions, zones := sets.New[string](), sets.New[string]()
	for _, node := range nodes.Items {
		regions.Insert(node.Labels[corev1.LabelTopologyRegion])
		zones.Insert(node.Labels[corev1.LabelTopologyZone])
	}
	return topology{regions: sets.List(regions.Delete("")), zones: sets.List(zones.Delete(""))}, nil
}

// warnOfSoleVoter says what a restart of the store's only voter costs the services that have an active cluster.
// What cannot be read gives no warning: an upgrade must also work in a cluster that is broken.
func (c *Cluster) warnOfSoleVoter(ctx context.Context) {
	status, err := builtinstore.ReadStatus(ctx, c.kube, namespace)
	if err != nil || len(status.Voters()) != 1 {
		return
	}
	data, _, _ := memory.New(c.kube, namespace).Recall(ctx)
	saved, _ := policystore.ReadSavedCopy(data) // it has the policies of all authors, and kept fences
	fenced := slices.DeleteFunc(saved.Policies, func(p federation.Policy) bool { return !p.Active.IsSet() || len(p.Targets) == 0 })
	if len(fenced) == 0 {
		return
	}
	first := slices.MinFunc(fenced, func(a, b federation.Policy) int { return cmp.Compare(a.Active.Lease, b.Active.Lease) })
	c.say("warning: the policy store has one voter, in %s, and an upgrade there may restart it and its gateways. Services with an active cluster stop "+
		"if the store is away for longer than their lease, first %s after %s. `causewayctl store grow` removes that risk",
		status.Voters()[0].Cluster, first.Targets[0], first.Active.Lease)
}

// checkRivals refuses an installation beside another implementation that it would break, or be broken by.
func (c *Cluster) checkRivals(ctx context.Context, forwardsDNS bool) (faults []error) {
	for _, rival := range platform.Rivals(ctx, c.clientset) {
		if forwardsDNS || !rival.OnlyNames {
			faults = append(faults, fmt.Errorf("%s. %s", rival.Effect, rival.Remedy))
		}
	}
	return faults
}

// warnOfServiceLB is no refusal: k3s may run another load balancer.
func (c *Cluster) warnOfServiceLB(ctx context.Context, all release.Values) {
	if all.Text("gateway.expose.type") != "LoadBalancer" || all.Bool("gateway.expose.shared") || all.Text("gateway.expose.loadBalancerClass") != "" || number(all, "gateway.replicas") < 2 {
		return
	}
	var nodes metav1.PartialObjectMetadataList
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if c.kube.List(ctx, &nodes, client.MatchingLabels{corev1.LabelInstanceTypeStable: "k3s"}, client.Limit(1)) == nil && len(nodes.Items) > 0 {
		c.say("warning: this is k3s, whose ServiceLB gives a port to only one Service, so the second gateway would get no address: " +
			"unless you run another load balancer, give --values config/clouds/k3s.yaml, or --set gateway.expose.shared=true")
	}
}

// upgradeTime is how long it may take to replace the gateways one by one, also those that scaling has added.
func (c *Cluster) upgradeTime(ctx context.Context, all release.Values) time.Duration {
	var gateways appsv1.StatefulSet
	_ = c.kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "causeway-gateway"}, &gateways) // without it, the values decide
	replicas := max(number(all, "gateway.replicas"), int(ptr.Deref(gateways.Spec.Replicas, 0)))
	each := max(number(all, "gateway.shutdownDelaySeconds"), number(all, "gateway.maxShutdownDelaySeconds")) +
		number(all, "gateway.drainSeconds") + number(all, "gateway.peerWaitSeconds") + number(all, "gateway.minReadySeconds")
	return 2*otherWork + time.Duration(replicas*each)*time.Second
}
