package authortest

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

const (
	trustDomain = "mesh.example.org"
	gateway     = "gateway-0"
	// lookEvery stands in for the watches of the API server.
	lookEvery = 250 * time.Millisecond
)

// Cluster is an author that exports Service.
type Cluster struct {
	Name federation.ClusterName
	// Kube reaches its objects.
	Kube   client.Client
	Engine *engine.Engine
	// Openings counts how often its route table has let it begin to serve.
	Openings atomic.Int32
	// NoGateway disconnects its gateway while it is set.
	NoGateway atomic.Bool
	// Claims makes its export say that its pods keep data, and Standby that they are a second copy.
	Claims, Standby atomic.Bool
	// Primary gives its export a primary check with this result, unless it is nil.
	Primary atomic.Pointer[table.PrimaryResult]
	// Direct says that callers may hold connections past its gateway.
	Direct atomic.Bool
	// Unbound says that its exported Service leads to its pods past its gateway.
	Unbound atomic.Bool

	world  *World
	table  atomic.Pointer[table.Table]
	serves atomic.Bool
	// amending is set once a command may have asked for a change of the charter.
	amending atomic.Bool
	// stop ends the controllers, and then the engine.
	stopControllers, stopEngine func()
}

func (w *World) start(name federation.ClusterName, instanceID string) *Cluster {
	w.t.Helper()
	scope := scoped{w.kube, controllertest.Namespace(w.t, w.kube, string(name))}
	c := &Cluster{Name: name, Kube: scope, world: w}
	controllertest.Create(w.t, w.kube, &api.MeshFederation{
		Name: scope.namespace, Finalizers: []string{api.Finalizer}, Spec: w.sample.Spec,
	})
	cfg := engine.DefaultConfig()
	cfg.Replica = "operator-0"
	c.Engine = engine.New(cfg, engine.Deps{
		Identity:     identity.NewSource(),
		ListenGossip: func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
		Dial:         func(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported },
		Publish:      c.publish, Silence: func() {}, Superseded: func(uint64) {},
		Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	cert, key := w.ca.Issue(identity.ID{TrustDomain: trustDomain, Federation: controllertest.Federation, Cluster: name, Role: identity.RoleOperator})
	w.must(c.Engine.Configure(engine.Settings{
		Federation: controllertest.Federation, Cluster: name, Region: federation.Region(name), TrustDomain: trustDomain, InstanceID: instanceID,
		StoreEndpoints: []string{w.Store.Endpoint()}, StoreCA: w.Store.CA, StoreCert: w.Store.CA, StoreKey: w.Store.KeyPEM,
		CertPEM: cert, KeyPEM: key, Bundles: map[federation.TrustDomain][]byte{trustDomain: w.ca.Bundle()}, Locations: locations(),
	}))
	c.Engine.Lead(1)
	c.Engine.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{}) // no table is published before that
	c.Engine.SetEndpoints(Service, map[uint16]reconcile.PortEndpoints{port.Port: {Ready: []string{"10.0.0.1:5432"}, Total: 1}})
	c.stopEngine = w.run(func(ctx context.Context) { _ = c.Engine.Run(ctx) }) // what it could not do shows in the test
	c.stopControllers = w.run(c.control)
	return c
}

func (w *World) run(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	stop = func() { cancel(); wg.Wait() }
	w.t.Cleanup(stop)
	return stop
}

func (c *Cluster) publish(t table.Table) {
	served, exported := t.Served[port]
	if serves := exported && (!served.Fence.On || served.Fence.Lease > 0); c.serves.Swap(serves) != serves && serves {
		c.Openings.Add(1)
	}
	c.table.Store(&t)
}

// control runs the policy controller, and does the little that a fence needs of the gateway and of the controllers
// of exports and of the charter. What fails is tried again at the next look.
func (c *Cluster) control(ctx context.Context) {
	policies := policy.NewController(c.Kube, &events.FakeRecorder{}, c.Engine)
	changed, unsubscribe := c.Engine.Subscribe()
	defer unsubscribe()
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-tick.C:
		}
		c.report()
		if !controllertest.Registered(c.Engine) {
			continue
		}
		view := c.Engine.View()
		keys := []client.ObjectKey{PolicyKey}
		if kept := federation.KeptFenceOf(c.Name, Service); view.Revoked[kept] != "" || c.Keeps() {
			keys = append(keys, client.ObjectKey{Namespace: kept.Namespace, Name: kept.Name})
		}
		for _, key := range keys {
			_, _ = policies.Reconcile(ctx, ctrl.Request{NamespacedName: key})
		}
		if view.Store.Connected {
			c.export(ctx, view)
			c.amend(ctx)
		}
	}
}

func (c *Cluster) report() {
	switch t := c.table.Load(); {
	case c.NoGateway.Load():
		c.Engine.OnGone(gateway)
	case t != nil:
		report := table.GatewayReport{Instance: gateway, Level: federation.CurrentLevel, Applied: t.Version}
		if primary := c.Primary.Load(); primary != nil {
			report.Checks = map[federation.ServiceName]table.CheckResult{Service: {Primary: *primary}}
		}
		c.Engine.OnReport(report)
	}
}

func (c *Cluster) export(ctx context.Context, view *reconcile.View) {
	properties := &federation.ServiceProperties{HasPrimaryCheck: c.Primary.Load() != nil, Standby: c.Standby.Load(), UnboundBypass: c.Unbound.Load()}
	if c.Claims.Load() {
		properties.Storage = federation.StorageClaims
	}
	if c.Direct.Load() {
		properties.BoundBypasses = []string{serviceimport.DerivedName(Service)}
	}
	for _, x := range view.Exports[Service] {
		if x.Cluster == c.Name && x.Fence == view.Fences[Service] && x.Properties.Equal(properties) {
			return
		}
	}
	_, _ = c.Engine.SetExport(ctx, federation.Export{
		Cluster: c.Name, Service: Service, Ports: []federation.ExportedPort{{Port: port.Port, Protocol: federation.TCP}}, Fence: view.Fences[Service],
		Properties: properties,
	})
}

func (c *Cluster) amend(ctx context.Context) {
	_ = c.Engine.KeepCharter(ctx)
	var list api.MeshFederationList
	if !c.amending.Load() || c.Kube.List(ctx, &list) != nil {
		return
	}
	f := &list.Items[0]
	for key, request := range f.Annotations {
		var change federation.Amendment
		if strings.HasPrefix(key, api.AnnotationAmendPrefix) && json.Unmarshal([]byte(request), &change) == nil && c.Engine.Amend(ctx, change) == nil {
			delete(f.Annotations, key)
			_ = c.Kube.Update(ctx, f)
		}
	}
}

// ask answers as the operator's admin API does.
func (c *Cluster) ask(_ context.Context, title string) (now explain.Authority, err error) {
	now, policies := c.Engine.Authored()
	for i := 0; err == nil && i < len(policies); i++ {
		if now.Values[i].Title() == title {
			now.Values[i].Spec, err = json.Marshal(policy.SpecOf(policies[i]))
		}
	}
	return now, err
}

// Keeps says whether the store has a kept fence of this cluster.
func (c *Cluster) Keeps() bool {
	for _, p := range c.Engine.View().Policies {
		if p.ID == federation.KeptFenceOf(c.Name, Service) {
			return true
		}
	}
	return false
}
