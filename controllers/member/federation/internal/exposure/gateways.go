package exposure

import (
	"context"
	"errors"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// Gateways reads and maintains the Services in front of the gateways.
type Gateways struct {
	client    client.Client
	reader    client.Reader
	events    events.EventRecorder
	namespace string
	now       func() time.Time
	// absent maps each Service that was created for a scaled-up replica to the time when its pod was first found missing.
	absent map[string]time.Time
}

// New returns the Gateways of the operator's namespace. reader must not cache.
func New(c client.Client, reader client.Reader, recorder events.EventRecorder, namespace string, now func() time.Time) *Gateways {
	return &Gateways{client: c, reader: reader, events: recorder, namespace: namespace, now: now}
}

// Observe returns the gateways' current addresses. static are those of spec.gateway.addresses.
func (g *Gateways) Observe(ctx context.Context, static []federation.GatewayAddress) (Addresses, error) {
	at := Addresses{Static: static}
	if err := g.exposed(ctx, &at); err != nil {
		return at, err
	}
	if err := g.exposedShared(ctx, &at); err != nil {
		return at, err
	}
	err := g.replicas(ctx, &at)
	return at, err
}

// Reconcile exposes the replicas that scaling has added, and points a shared load balancer's ports at their pods.
func (g *Gateways) Reconcile(ctx context.Context, f *api.MeshFederation) error {
	return errors.Join(g.scale(ctx, f), g.backShared(ctx))
}

// IsGatewayService reports whether a Service in the operator's namespace exposes gateways.
func IsGatewayService(service client.Object) bool {
	return service.GetLabels()[api.LabelGatewayInstance] != "" || service.GetLabels()[api.LabelGatewayPorts] != ""
}

// IsGatewaySlice reports whether an EndpointSlice in the operator's namespace lists the gateways' pods.
func IsGatewaySlice(slice client.Object) bool {
	return slice.GetLabels()[discoveryv1.LabelServiceName] == GatewaySet
}
