package serviceimport

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	SetEgressPorts(map[federation.ServicePort]routing.EgressPort)
}

// podEngine is an Engine that routes to the pods of headless services, as federation/engine's does.
type podEngine interface {
	SetPodEgressPorts(map[table.PodPort]uint16)
}

var _ podEngine = (*engine.Engine)(nil)

// Controller makes imports.
type Controller struct {
	client  client.Client
	events  events.EventRecorder
	engine  Engine
	elected <-chan struct{}
	now     func() time.Time
	labels  *tenantlabels.Setting

	// madeFor selects the Services and EndpointSlices of a headless import.
	madeFor func(name string) client.ListOption

	ports       *allotment
	seen        sightings
	propagation propagation
	// wrote is when a write of an import's objects last began, in nanoseconds since 1970.
	wrote atomic.Int64

	mu     sync.Mutex // guards what follows
	seeded bool       // the annotations of all imports have been read
	told   map[types.UID]bool
	asked  map[types.UID]string // resource version at which another port was asked for
	// advised are the ports whose traffic would move, were the mode not Advise.
	advised map[federation.ServiceName]map[federation.ServicePort]advice

	telling sync.Mutex // held while the engine is told: an older allotment must not overtake a newer one

	conditions conditionWriter
}

// NewController returns a controller that Register starts; elected closes when
// this replica becomes the leader. Imports, and their Services and EndpointSlices, get the labels.
func NewController(c client.Client, recorder events.EventRecorder, e Engine, elected <-chan struct{}, labels *tenantlabels.Setting) *Controller {
	return &Controller{
		client: c, events: recorder, engine: e, elected: elected, labels: labels, now: time.Now,
		propagation: propagation{delay: propagationDelay},
		madeFor:     func(name string) client.ListOption { return client.MatchingLabels{api.LabelHeadlessImport: name} },
		conditions:  conditionWriter{causes: toldCauses{}, busy: map[string]bool{}},
		ports:       newAllotment(), told: map[types.UID]bool{}, asked: map[types.UID]string{}, advised: map[federation.ServiceName]map[federation.ServicePort]advice{},
	}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "serviceimport" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	if err := c.indexHeadless(mgr.GetFieldIndexer()); err != nil {
		return err
	}
	if err := errors.Join(mgr.Add(manager.RunnableFunc(c.keepRouted)), mgr.Add(manager.RunnableFunc(c.keepReleasing))); err != nil {
		return err
	}
	options := trigger.Fair(4)
	options.NeedLeaderElection = new(false)
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&mcs.ServiceImport{}).
		Owns(&corev1.Service{}).
		Owns(&discoveryv1.EndpointSlice{}).
		Watches(&corev1.Namespace{}, handler.EnqueueRequestsFromMapFunc(c.inNamespace)).
		WatchesRawSource(trigger.Source(trigger.Config{
			// Short: a draining gateway should lose its new clients soon.
			Signal: c.engine, Elected: c.elected, Debounce: 50 * time.Millisecond, Requests: c.all, View: c.engine.View,
		})).
		WithOptions(options).
		Complete(c)
}

// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceimports,verbs=get;list;watch;create;update;patch;delete
// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceimports/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceimports/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;update;patch;delete
// +kubebuilder:rbac:groups=discovery.k8s.io,resources=endpointslices,verbs=get;list;watch;create;update;patch;delete
// +kubebuilder:rbac:groups=discovery.k8s.io,resources=endpointslices/restricted,verbs=create
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get;list;watch

// Reconcile makes one import what the federation's exports say.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	if err := c.seed(ctx); err != nil {
		return ctrl.Result{}, err
	}
	var found mcs.ServiceImport
	err := c.client.Get(ctx, req.NamespacedName, &found)
	if err != nil && !apierrors.IsNotFound(err) {
		return ctrl.Result{}, err
	}
	have := &found
	if err != nil {
		have = nil
	}
	if !trigger.Leading(c.elected) {
		return ctrl.Result{}, c.follow(ctx, req, have)
	}
	return c.lead(ctx, req, have)
}

// lead does what only the leader may: allot and write.
func (c *Controller) lead(ctx context.Context, req ctrl.Request, have *mcs.ServiceImport) (ctrl.Result, error) {
	name := federation.ServiceName{Namespace: req.Namespace, Name: req.Name}
	view := c.engine.View().ForService(name)
	merged := mergeCallable(view.Exports[name], view.Self)
	switch {
	case len(merged.clusters) == 0 && !view.StoreSynced:
		return ctrl.Result{}, nil // not known yet: what there is stays
	case len(merged.clusters) == 0:
		return ctrl.Result{}, c.remove(ctx, name, have)
	case have != nil && !managed(have):
		c.leaveAlone(have)
		return ctrl.Result{}, nil
	case have != nil && !have.DeletionTimestamp.IsZero():
		return ctrl.Result{}, nil
	case have == nil:
		ok, err := c.namespace(ctx, name.Namespace)
		if err != nil {
			return ctrl.Result{}, err
		}
		if !ok { // it may have gone with its namespace
			return ctrl.Result{}, c.remove(ctx, name, nil)
		}
	}
	return c.ensure(ctx, view, name, merged, have)
}

// ensure is the pipeline for an import that should be there.
func (c *Controller) ensure(ctx context.Context, view *reconcile.View, name federation.ServiceName, m merged, have *mcs.ServiceImport) (ctrl.Result, error) {
	c.reconsider(name, have)
	tcp, tcpErr := c.ports.allot(owner{service: name}, m.egress(federation.TCP))
	udp, udpErr := c.ports.allot(udpOwner(name), m.egress(federation.UDP))
	ports, exhausted := allotted{tcp: tcp, udp: udp}, errors.Is(errors.Join(tcpErr, udpErr), errExhausted)
	import1, err := c.writeImport(ctx, name, m, ports, have)
	if err != nil || import1 == nil {
		return ctrl.Result{}, err
	}
	c.ports.confirm(owner{service: name}) // only now: the annotation is written
	c.ports.confirm(udpOwner(name))
	c.tell()
	if have == nil {
		c.unadvise(name)
	}
	settles := c.advise(view, name, import1)
	out := outcome{exhausted: exhausted}
	if m.headless {
		err = c.deriveHeadless(ctx, view, import1, m, &out)
	} else {
		err = c.derive(ctx, view, import1, m, ports, &out)
	}
	switch err = out.record(err); {
	case errors.Is(err, errBehind):
		return ctrl.Result{RequeueAfter: time.Second}, nil
	case err != nil:
		return ctrl.Result{}, err
	}
	before := import1.DeepCopy()
	out.failed = failedPorts(view, name)
	setStatus(view, import1, m, out)
	if err := condition.WriteQuietly(ctx, c.client, c.events, before, import1, before.Status.Conditions, import1.Status.Conditions); err != nil {
		return ctrl.Result{}, err
	}
	if !meta.IsStatusConditionTrue(import1.Status.Conditions, string(mcs.ServiceImportConditionReady)) {
		out.wait = sooner(out.wait, retryUnready)
	}
	return ctrl.Result{RequeueAfter: sooner(out.wait, settles)}, nil
}

// retryUnready is when an import that is not ready is looked at again: no watch tells of a raised quota or a freed port.
const retryUnready = 10 * time.Second

// remove deletes an import whose last export is gone; what it owns goes with it, but for its addresses.
func (c *Controller) remove(ctx context.Context, name federation.ServiceName, have *mcs.ServiceImport) error {
	if have != nil && managed(have) && have.DeletionTimestamp.IsZero() {
		if err := c.keepAddresses(ctx, name); err != nil { // the import has to go all the same
			log.FromContext(ctx).Error(err, "keeping the address of a deleted import")
		}
		if err := c.client.Delete(ctx, have); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	c.unadvise(name)
	c.ports.release(name)
	c.tell()
	return nil
}

// derive writes the Service behind an import and its slices.
func (c *Controller) derive(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, m merged, ports allotted, out *outcome) error {
	if err := c.dropHeadless(ctx, nameOf(i)); err != nil {
		return err
	}
	d := clusterSetService(view, i, m, ports.tcp)
	service, err := c.writeService(ctx, i, d)
	if err != nil {
		return err
	}
	err = c.writeSlices(ctx, view, i, service, d, out)
	out.slices = out.endpoints > 0
	if err != nil {
		return err
	}
	d.owner, d.egress = udpOwner(nameOf(i)), ports.udp
	if err := c.writeUDPSlices(ctx, view, i, service, d, out); err != nil {
		return err
	}
	return c.writeIPs(ctx, i, service) // last, because DNS then answers with them
}

// tell gives the engine the allotment if it has changed.
func (c *Controller) tell() {
	c.telling.Lock()
	defer c.telling.Unlock()
	if ports, pods, changed := c.ports.changes(); changed {
		if e, ok := c.engine.(podEngine); ok {
			e.SetPodEgressPorts(pods)
		}
		c.engine.SetEgressPorts(ports)
	}
}

// reconsider looks at the annotation before it is written again: one that was
// taken away asks for another port, one that cannot be read is told.
func (c *Controller) reconsider(name federation.ServiceName, have *mcs.ServiceImport) {
	if have == nil {
		return
	}
	text, has := have.Annotations[api.AnnotationEgressPorts]
	if _, err := parseAllotted(text); err != nil {
		c.events.Eventf(have, nil, corev1.EventTypeWarning, "EgressPortsUnreadable", "Allot",
			"annotation %s: %v; it is written anew", api.AnnotationEgressPorts, err)
	}
	if has {
		return
	}
	c.mu.Lock()
	asked := c.asked[have.UID] != have.ResourceVersion // else the cache is behind: that was answered
	c.asked[have.UID] = have.ResourceVersion
	c.mu.Unlock()
	if asked {
		c.ports.release(name)
	}
}

// seed reads the allotment of all imports once, before any new port is given out.
func (c *Controller) seed(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seeded {
		return nil
	}
	var list mcs.ServiceImportList
	if err := c.client.List(ctx, &list, client.MatchingLabels{api.LabelManagedBy: api.ManagedBy}); err != nil {
		return err
	}
	for i := range list.Items {
		c.adopt(&list.Items[i])
	}
	for i := range list.Items {
		if err := c.adoptPods(ctx, &list.Items[i]); err != nil {
			return err
		}
	}
	c.tell()
	c.seeded = true
	return nil
}

// adopt takes over an import's annotation, with the protocols of its ports.
func (c *Controller) adopt(i *mcs.ServiceImport) {
	said, _ := parseAllotted(i.Annotations[api.AnnotationEgressPorts]) // the leader tells of what cannot be read
	tcp, udp := map[uint16]routing.EgressPort{}, map[uint16]routing.EgressPort{}
	for _, p := range i.Spec.Ports {
		number := uint16(p.Port)
		if port, has := said.tcp[number]; has && isTCP(p) {
			tcp[number] = routing.EgressPort{Port: port, AppProtocol: value(p.AppProtocol)}
		}
		if port, has := said.udp[number]; has && p.Protocol == corev1.ProtocolUDP {
			udp[number] = routing.EgressPort{Port: port, AppProtocol: value(p.AppProtocol)}
		}
	}
	c.ports.mirror(udpOwner(nameOf(i)), udp) // first: it may free numbers that TCP ports have now
	c.ports.mirror(owner{service: nameOf(i)}, tcp)
}

// follow keeps a standby's allotment equal to the leader's.
func (c *Controller) follow(ctx context.Context, req ctrl.Request, have *mcs.ServiceImport) error {
	defer c.tell()
	if have != nil && managed(have) {
		c.adopt(have)
		return c.adoptPods(ctx, have)
	}
	name := federation.ServiceName{Namespace: req.Namespace, Name: req.Name}
	c.ports.release(name)
	return nil
}

// namespace says whether a namespace is there to import into. The sameness of
// namespaces means that a missing one wants no import.
func (c *Controller) namespace(ctx context.Context, name string) (bool, error) {
	var ns corev1.Namespace
	if err := c.client.Get(ctx, types.NamespacedName{Name: name}, &ns); err != nil {
		if apierrors.IsNotFound(err) {
			log.FromContext(ctx).V(1).Info("not imported: the namespace does not exist here", "namespace", name)
			return false, nil
		}
		return false, err
	}
	return ns.DeletionTimestamp.IsZero(), nil
}

// leaveAlone tells once that an import of this name is somebody else's.
func (c *Controller) leaveAlone(have *mcs.ServiceImport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.told[have.UID] {
		return
	}
	c.told[have.UID] = true
	c.events.Eventf(have, nil, corev1.EventTypeWarning, api.ReasonNotManaged, "Import",
		"a service of this name is exported in the federation, but this ServiceImport was not created by Causeway and is left alone: delete it to import the service, or label it %s=%s to hand it over", api.LabelManagedBy, api.ManagedBy)
}

func (c *Controller) all(ctx context.Context) []ctrl.Request {
	// Even without a single import the engine must be told so: it sends no table
	// before it knows the allotment.
	if err := c.seed(ctx); err != nil {
		return nil
	}
	var list mcs.ServiceImportList
	if err := c.client.List(ctx, &list, client.MatchingLabels{api.LabelManagedBy: api.ManagedBy}, client.UnsafeDisableDeepCopy); err != nil {
		return nil // the next look lists again
	}
	var out []ctrl.Request
	for i := range list.Items {
		out = append(out, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
	}
	for name := range c.engine.View().Exports {
		out = append(out, request(name))
	}
	return out
}

func (c *Controller) inNamespace(_ context.Context, ns client.Object) []ctrl.Request {
	var out []ctrl.Request
	for name := range c.engine.View().Exports {
		if name.Namespace == ns.GetName() {
			out = append(out, request(name))
		}
	}
	return out
}

func request(name federation.ServiceName) ctrl.Request {
	return ctrl.Request{NamespacedName: types.NamespacedName{Namespace: name.Namespace, Name: name.Name}}
}

func nameOf(i *mcs.ServiceImport) federation.ServiceName {
	return federation.ServiceName{Namespace: i.Namespace, Name: i.Name}
}

func managed(o client.Object) bool { return o.GetLabels()[api.LabelManagedBy] == api.ManagedBy }

func isTCP(p mcs.ServicePort) bool { return p.Protocol == corev1.ProtocolTCP || p.Protocol == "" }

func value(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

const (
	// adviceSettles is how long advice stands unchanged before it is told. Pods become unready
	// one after another, and the first of them would give a figure that is soon wrong.
	adviceSettles = 3 * time.Second
	// adviceWaits is when advice that never stands still is told as it is.
	adviceWaits = 30 * time.Second
)

// advise tells with an event when traffic would begin to move, were the mode of the
// service's policy not Advise. It tells again only after the reason had gone: the event of an
// unchanged import would but count up the first. It returns when to look again; 0 is no matter.
func (c *Controller) advise(view *reconcile.View, name federation.ServiceName, i *mcs.ServiceImport) (wait time.Duration) {
	for _, p := range i.Spec.Ports {
		port := federation.ExportedPort{Port: uint16(p.Port), Protocol: federation.Protocol(p.Protocol)}.Of(name) //nolint:gosec // the schema bounds it
		text := view.Decisions[port].Advice()
		tell, settles := c.settle(port, text)
		wait = sooner(wait, settles)
		if tell {
			c.events.Eventf(i, nil, corev1.EventTypeNormal, "MoveAdvised", "Route",
				"mode Advise: new connections to port %s would go to %s; nothing moves by itself", port.PortText(), text)
		}
	}
	return wait
}

// settle says whether a port's advice is to be told now, or else after which time it may be; 0
// is never, as it stands.
func (c *Controller) settle(port federation.ServicePort, text string) (tell bool, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text == "" {
		delete(c.advised[port.Service], port)
		return false, 0
	}
	now := c.now()
	a, known := c.advised[port.Service][port]
	if a.told {
		return false, 0
	}
	if !known {
		a.began = now
	}
	if a.text != text {
		a.text, a.since = text, now
	}
	wait = min(adviceSettles-now.Sub(a.since), adviceWaits-now.Sub(a.began))
	a.told = wait <= 0
	if c.advised[port.Service] == nil {
		c.advised[port.Service] = map[federation.ServicePort]advice{}
	}
	c.advised[port.Service][port] = a
	return a.told, max(wait, 0)
}

// unadvise forgets what was told of an import that has gone: its events went with it.
func (c *Controller) unadvise(name federation.ServiceName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.advised, name)
}

// sooner is the shorter of two waits, of which 0 is none.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// advice is what the mode Advise holds back on a port.
type advice struct {
	text  string
	began time.Time // of advice at all
	since time.Time // of this text
	told  bool
}
