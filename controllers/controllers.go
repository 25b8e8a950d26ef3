// Package controllers is the list of all controllers: what an operator runs.
//
// It owns the list and the scheme. Each controller has a package of its own, one
// per aspect of a kind, thin: it reads objects, calls federation/, writes status
// once.
//
// Register is called once per manager.
//
// Invariants:
//  1. Nothing outside controllers/ and cmd/ knows controller-runtime.
package controllers

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/charter"
	"github.com/causeway-mesh/causeway/controllers/member/federation"
	"github.com/causeway-mesh/causeway/controllers/member/invite"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/service/accesspolicy"
	"github.com/causeway-mesh/causeway/controllers/service/binding"
	"github.com/causeway-mesh/causeway/controllers/service/deadgateway"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/controllers/service/gatewayneed"
	"github.com/causeway-mesh/causeway/controllers/service/httproute"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/controllers/setup/dnswatch"
	"github.com/causeway-mesh/causeway/controllers/setup/monitor"
	"github.com/causeway-mesh/causeway/controllers/setup/selfheal"
	"github.com/causeway-mesh/causeway/controllers/traffic/drain"
	"github.com/causeway-mesh/causeway/controllers/traffic/drill"
	"github.com/causeway-mesh/causeway/controllers/traffic/effectivepolicy"
	"github.com/causeway-mesh/causeway/controllers/traffic/holds"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Controller is one of them.
type Controller interface {
	Name() string
	Register(ctrl.Manager) error
}

// Deps is what the controllers work with.
type Deps struct {
	Engine *engine.Engine
	// Namespace of Causeway's own objects.
	Namespace string
	// Metrics is where NewRunner registers the controllers' own metrics. It may be nil.
	Metrics prometheus.Registerer
	// ResolvConf is the path of the pod's resolv.conf, whose name servers a Runner watches. It is empty outside a pod.
	ResolvConf string
	// DialPeer connects to another cluster's gateway, to redeem a join token; nil dials it directly.
	DialPeer hostdial.Connector
	// DialStore connects to a member of the built-in store, to follow or administer it; nil dials it directly.
	DialStore hostdial.Connector
	// TenantLabels go on what the controllers create in other namespaces; nil is none.
	TenantLabels *tenantlabels.Setting
	// LiftDelay is how long the rules of a deleted policy stay in force for other exporters; 0 is the default.
	LiftDelay time.Duration

	// These are set by a Runner, whose managers come and go.
	endpoints *export.Controller
	monitored *monitor.Metrics
	dns       *dnswatch.Watcher
}

// Scheme knows every kind that a controller touches.
func Scheme() *runtime.Scheme {
	s := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, api.AddToScheme, mcs.AddToScheme, certmanager.AddToScheme, gatewayapi.Install} {
		if err := add(s); err != nil {
			panic(err) // two types of one kind: a fault of the build
		}
	}
	return s
}

// All lists the controllers for a manager.
func All(mgr ctrl.Manager, d Deps) []Controller {
	recorder, elected := mgr.GetEventRecorder("causeway-operator"), mgr.Elected()
	healer := selfheal.New(selfheal.Deps{
		Client: mgr.GetClient(), Reader: mgr.GetAPIReader(), Elected: elected, Namespace: d.Namespace,
		Secrets: []string{api.SecretMembership, builtinstore.SecretClient},
		ConfigMaps: []string{
			builtinstore.ConfigMapStatus, builtinstore.ConfigMapFounding, builtinstore.ConfigMapRecovery, rotation.ConfigMapStatus, rotation.ConfigMapUpdates, memory.HoldsName,
		},
	})
	store := builtinstore.New(healer.Client(), healer, d.Engine, d.Namespace, d.DialStore)
	dns := cmp.Or(d.dns, dnswatch.New(nil, d.Namespace, nil))
	charters := charter.NewController(mgr.GetClient(), d.Engine, store)
	policies := policy.NewController(mgr.GetClient(), recorder, d.Engine)
	return []Controller{
		healer,
		store,
		invite.NewController(invite.Deps{Client: healer.Client(), Reader: healer, Engine: d.Engine, Store: store, Namespace: d.Namespace, Elected: elected}),
		removal.NewController(removal.Deps{Client: mgr.GetClient(), Events: recorder, Engine: d.Engine, Store: store}),
		charters,
		federation.NewController(federation.Deps{
			Client: healer.Client(), Reader: healer, Events: recorder, Engine: d.Engine, Namespace: d.Namespace, Elected: elected,
			DNS: dns.Condition, Members: charters.Members, Dialer: d.DialPeer,
		}),
		rotation.NewController(rotation.Deps{Client: healer.Client(), Reader: healer, Events: recorder, Engine: d.Engine, Store: store, Namespace: d.Namespace, Elected: elected}),
		export.NewController(mgr.GetClient(), recorder, d.Engine, elected, d.endpoints).WithLiftDelay(d.LiftDelay).WithSwept(policies.Swept),
		serviceimport.NewController(mgr.GetClient(), recorder, d.Engine, elected, d.TenantLabels),
		deadgateway.NewController(mgr.GetClient(), d.Engine),
		binding.NewController(mgr.GetClient(), recorder, d.Namespace, d.TenantLabels),
		gatewayneed.NewController(mgr.GetClient(), d.Engine),
		accesspolicy.NewController(recorder, d.Engine),
		httproute.NewController(recorder, d.Engine),
		policies,
		drain.NewController(mgr.GetClient(), recorder, d.Engine),
		&holds.Keeper{Client: healer.Client(), Reader: healer, Engine: d.Engine, Namespace: d.Namespace},
		effectivepolicy.NewController(mgr.GetClient(), d.Engine, d.Namespace, d.TenantLabels),
		drill.NewController(mgr.GetClient(), recorder, d.Engine),
		&monitor.Monitor{Client: mgr.GetClient(), Store: store, Fleet: d.Engine.Fleet, Metrics: cmp.Or(d.monitored, monitor.NewMetrics(nil)), Elected: elected},
		dns,
	}
}

// Register adds all controllers to a manager.
func Register(mgr ctrl.Manager, d Deps) error {
	var errs []error
	for _, c := range All(mgr, d) {
		if err := c.Register(mgr); err != nil {
			errs = append(errs, fmt.Errorf("controller %s: %w", c.Name(), err))
		}
	}
	return errors.Join(errs...)
}
