package inspect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/platform"
	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/controllers/setup/preflight"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	causeway "github.com/causeway-mesh/causeway/federation/version"
)

// Deps is how a cluster is reached. All fields are required.
type Deps struct {
	APIServer *rest.Config
	// Namespace is Causeway's.
	Namespace string
	// Admin returns a client of a pod's admin port.
	Admin func(pod, port string) *adminapi.Client
	// DNS is clusterdns.Check, and DNSProvider is clusterdns.CheckProvider.
	DNS         func(context.Context) ([]clusterdns.Finding, error)
	DNSProvider func(context.Context) clusterdns.Finding
	// DNSShutdown is clusterdns.CheckShutdown. It may be nil.
	DNSShutdown func(context.Context) clusterdns.Finding
}

// Cluster reads one cluster.
type Cluster struct {
	deps     Deps
	http     *http.Client
	kube     kubernetes.Interface
	objects  dynamic.Interface
	metadata metadata.Interface
}

// New returns a Cluster. It sends no request.
func New(deps Deps) (*Cluster, error) {
	c := &Cluster{deps: deps}
	var err error
	if c.http, err = rest.HTTPClientFor(deps.APIServer); err == nil {
		c.kube, err = kubernetes.NewForConfigAndClient(deps.APIServer, c.http)
	}
	if err == nil {
		c.objects, err = dynamic.NewForConfigAndClient(deps.APIServer, c.http)
	}
	if err == nil {
		c.metadata, err = metadata.NewForConfigAndClient(deps.APIServer, c.http)
	}
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return c, nil
}

// Options say what is to be checked.
type Options struct {
	// Pre is for a cluster in which Causeway is yet to be installed.
	Pre bool
	// Service is an import to follow; the zero value is none.
	Service federation.ServiceName
}

// Gather reads the facts, as many at a time as it can. What it has not read when ctx ends has ctx's error.
func (c *Cluster) Gather(ctx context.Context, o Options) (*check.Facts, error) {
	f := &check.Facts{Pre: o.Pre, Namespace: c.deps.Namespace, ClientVersion: causeway.String()}
	if err := c.apiServer(ctx, f); err != nil {
		return nil, fmt.Errorf("reaching the API server at %s: %w", c.deps.APIServer.Host, err)
	}
	// Each goroutine writes fields of its own.
	var all sync.WaitGroup
	all.Go(func() { f.Kinds = check.Read(kinds.FindAbsent(ctx, c.kube.Discovery())) })
	all.Go(func() { f.CertManager = check.Read(c.serves(ctx, certmanager.SchemeGroupVersion)) })
	all.Go(func() { f.CertManagerStopped = check.Read(preflight.CertManagerStopped(ctx, c.kube, f.Now)) })
	all.Go(func() { f.Rivals = platform.Rivals(ctx, c.kube) })
	federations := sync.OnceValue(func() *api.MeshFederation {
		f.Federations = check.Read(list[api.MeshFederation](ctx, c.objects.Resource(api.GroupVersion.WithResource("meshfederations"))))
		return f.Federation()
	})
	if o.Pre {
		all.Go(func() { federations() })
		all.Go(func() { f.Denied = check.Read(c.denied(ctx)) })
		all.Go(func() { f.Issuers = check.Read(c.issuers(ctx)) })
		all.Go(func() { f.InUse = check.Read(c.storeCertificates(ctx, check.StoreSecretName)) })
		all.Go(func() { f.DNS.Value = []clusterdns.Finding{c.deps.DNSProvider(ctx)} })
		all.Wait()
		return f, nil
	}
	all.Go(func() { f.Issuers = check.Read(c.issuer(ctx, federations())) })
	all.Go(func() { f.Certificates = c.certificates(ctx) })
	all.Go(func() { f.Root = check.Read(c.root(ctx, federations())) })
	all.Go(func() { f.Operators = check.Read(c.pods(ctx, operator)) })
	slices := sync.OnceValues(func() (slicesByService, error) { return c.endpointSlices(ctx) })
	all.Go(func() { f.Bindings.Value, f.Direct, f.Bindings.Err = c.bindings(ctx, slices) })
	all.Go(func() { f.NearMisses = check.Read(c.nearMisses(ctx)) })
	all.Go(func() { f.SharedPods = check.Read(c.sharedPods(ctx, slices)) })
	all.Go(func() { f.Gateways = check.Read(c.pods(ctx, gateway)) })
	all.Go(func() { f.DNS = check.Read(c.dns(ctx)) })
	if c.deps.DNSShutdown != nil {
		all.Go(func() { f.DNSShutdown = c.deps.DNSShutdown(ctx) })
	}
	all.Go(func() {
		f.Policies = check.Read(list[api.RoutingPolicy](ctx, c.objects.Resource(api.GroupVersion.WithResource("routingpolicies"))))
	})
	all.Go(func() {
		c.leader(ctx, f)
		if f.ShortOfCPU() {
			autoscalers := c.objects.Resource(autoscalingv2.SchemeGroupVersion.WithResource("horizontalpodautoscalers")).Namespace(f.Namespace)
			f.Autoscalers = check.Read(list[autoscalingv2.HorizontalPodAutoscaler](ctx, autoscalers))
		}
		if f.InUse.Err != nil && federations() != nil {
			f.InUse = check.Read(c.secretCertificates(ctx, federations()))
		}
	})
	if o.Service != (federation.ServiceName{}) {
		all.Go(func() { f.Service = c.service(ctx, o.Service) })
	}
	all.Wait()
	return f, nil
}

// maxVersionBytes is how much of the answer to /version is read.
const maxVersionBytes = 64 << 10

// apiServer reads the version, and the time from the response's Date header, which client-go does not show.
func (c *Cluster) apiServer(ctx context.Context, f *check.Facts) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.kube.Discovery().RESTClient().Get().AbsPath("/version").URL().String(), nil)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request) //nolint:gosec // the API server of the user's own kubeconfig
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	f.Now = time.Now()
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		date = date.Add(time.Second / 2) // it is cut to whole seconds
		f.Now, f.ClockAhead = date, date.Sub(f.Now)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers %s: check the kubeconfig's address and credentials", response.Status)
	}
	var info version.Info
	if err := json.NewDecoder(io.LimitReader(response.Body, maxVersionBytes)).Decode(&info); err != nil {
		return fmt.Errorf("reading its version: %w", err)
	}
	f.Kubernetes = info.GitVersion
	return nil
}

func (c *Cluster) serves(ctx context.Context, gv schema.GroupVersion) (bool, error) {
	_, err := discovery.ToDiscoveryInterfaceWithContext(c.kube.Discovery()).ServerResourcesForGroupVersionWithContext(ctx, gv.String())
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

func (c *Cluster) dns(ctx context.Context) ([]clusterdns.Finding, error) {
	if service, err := found(c.kube.CoreV1().Services(c.deps.Namespace).Get(ctx, clusterdns.ServiceName, metav1.GetOptions{})); service == nil {
		return nil, err
	}
	return c.deps.DNS(ctx)
}

func (c *Cluster) service(ctx context.Context, name federation.ServiceName) *check.Service {
	in := func(resource string) dynamic.ResourceInterface {
		return c.objects.Resource(mcs.SchemeGroupVersion.WithResource(resource)).Namespace(name.Namespace)
	}
	s := &check.Service{
		Name:      name,
		Namespace: check.Read(found(c.kube.CoreV1().Namespaces().Get(ctx, name.Namespace, metav1.GetOptions{}))),
		Export:    check.Read(get[mcs.ServiceExport](ctx, in("serviceexports"), name.Name)),
		Import:    check.Read(get[mcs.ServiceImport](ctx, in("serviceimports"), name.Name)),
	}
	slices, err := c.kube.DiscoveryV1().EndpointSlices(name.Namespace).List(ctx, metav1.ListOptions{LabelSelector: mcs.LabelServiceName + "=" + name.Name})
	if s.Slices.Err = err; err == nil {
		s.Slices.Value = slices.Items
	}
	if s.Export.Value != nil {
		s.Members = check.Read(c.members(ctx, name))
	}
	return s
}

// maxMembers are enough: the pods of a Service come from a few templates.
const maxMembers = 50

func (c *Cluster) members(ctx context.Context, name federation.ServiceName) (*check.Members, error) {
	service, err := found(c.kube.CoreV1().Services(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{}))
	if service == nil || service.Spec.ClusterIP != corev1.ClusterIPNone || len(service.Spec.Selector) == 0 {
		return nil, err
	}
	pods, err := c.kube.CoreV1().Pods(name.Namespace).List(ctx, metav1.ListOptions{LabelSelector: labels.FormatLabels(service.Spec.Selector), Limit: maxMembers})
	if err != nil {
		return nil, err
	}
	return &check.Members{Service: service.Spec, Pods: pods.Items}, nil
}

// found returns nil and no error for an object that does not exist.
func found[T any](object *T, err error) (*T, error) {
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return object, nil
}

// get returns nil if the object or its kind does not exist.
func get[T any](ctx context.Context, from dynamic.ResourceInterface, name string) (*T, error) {
	object, err := found(from.Get(ctx, name, metav1.GetOptions{}))
	if object == nil {
		return nil, err
	}
	var out T
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &out); err != nil {
		return nil, fmt.Errorf("reading %s %s: %w", object.GetKind(), name, err)
	}
	return &out, nil
}

// list returns nothing if the kind does not exist.
func list[T any](ctx context.Context, from dynamic.ResourceInterface) ([]T, error) {
	objects, err := found(from.List(ctx, metav1.ListOptions{}))
	if objects == nil {
		return nil, err
	}
	out := make([]T, len(objects.Items))
	for i, object := range objects.Items {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &out[i]); err != nil {
			return nil, fmt.Errorf("reading %s %s: %w", object.GetKind(), object.GetName(), err)
		}
	}
	return out, nil
}

// denied lists the kinds of an installation that the user may not create.
func (c *Cluster) denied(ctx context.Context) ([]string, error) {
	namespace := c.deps.Namespace
	var out []string
	for _, kind := range []authorizationv1.ResourceAttributes{
		{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"},
		{Group: "rbac.authorization.k8s.io", Resource: "clusterroles"},
		{Group: "rbac.authorization.k8s.io", Resource: "clusterrolebindings"},
		{Group: "admissionregistration.k8s.io", Resource: "validatingadmissionpolicies"},
		{Group: "apps", Resource: "deployments", Namespace: namespace},
		{Group: "apps", Resource: "statefulsets", Namespace: namespace},
		{Resource: "services", Namespace: namespace},
		{Resource: "secrets", Namespace: namespace},
	} {
		kind.Verb = "create"
		review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &kind}}
		answer, err := c.kube.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		if err != nil {
			return nil, fmt.Errorf("asking for your permissions: %w", err)
		}
		if !answer.Status.Allowed {
			out = append(out, kind.Resource)
		}
	}
	return out, nil
}

func readKnownKeys() (k knownKeys, err error) {
	text, err := config.Chart.ReadFile("chart/files/annotations.yaml")
	if err := errors.Join(err, yaml.UnmarshalStrict(text, &k)); err != nil {
		return k, fmt.Errorf("reading the chart's list of annotations: %w", err)
	}
	var names []string
	for _, r := range k.Resources {
		names = slices.Concat(names, r.Annotations, r.Labels)
	}
	k.similar, err = regexp.Compile("(?i)" + strings.ReplaceAll(strings.Join(k.Patterns, "|"), "NAMES", strings.Join(names, "|")))
	return k, err
}

// nearMisses leaves out a resource that the user may not list, so that the check demands no permission of its own.
func (c *Cluster) nearMisses(ctx context.Context) (out []check.NearMiss, err error) {
	keys, err := readKnownKeys()
	if err != nil {
		return nil, err
	}
	for _, r := range keys.Resources {
		objects, err := c.metadata.Resource(r.GroupVersionResource).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			continue
		} else if err != nil {
			return out, fmt.Errorf("listing %s: %w", r.Resource, err)
		}
		for _, o := range objects.Items {
			add := func(field string, values map[string]string, known []string) {
				for _, key := range keys.missed(values, known) {
					out = append(out, check.NearMiss{Resource: r.Resource, Object: cache.MetaObjectToName(&o).String(), Field: field, Key: key, Known: known})
				}
			}
			add("annotation", o.Annotations, r.Annotations)
			add("label", o.Labels, r.Labels)
		}
	}
	return out, nil
}
