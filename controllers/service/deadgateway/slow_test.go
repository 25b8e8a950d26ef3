package deadgateway

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// hanging is a client whose patches of some slices never end.
type hanging struct{ client.Client }

func (h hanging) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	if strings.HasPrefix(o.GetName(), "slow") {
		<-ctx.Done()
	}
	return h.Client.Patch(ctx, o, patch, options...)
}

func TestSlowSlicesHoldUpNoOtherOfTheirNamespace(t *testing.T) {
	namespace := controllertest.Namespace(t, kube, "shop")
	create := func(name string) *discoveryv1.EndpointSlice {
		slice := &discoveryv1.EndpointSlice{
			Namespace: namespace, Name: name, Labels: map[string]string{discoveryv1.LabelManagedBy: api.ManagedBy, discoveryv1.LabelServiceName: name},
			AddressType: discoveryv1.AddressTypeIPv4, Endpoints: endpoints("10.0.2.1 10.0.2.2"),
		}
		controllertest.Create(t, kube, slice)
		return slice
	}
	for i := range 64 {
		create(fmt.Sprint("slow-", i))
	}
	last := create("checkout")
	c := NewController(hanging{kube}, fake{&reconcile.View{Gateways: []reconcile.GatewayView{
		{GatewayReport: table.GatewayReport{Local: "10.0.2.1"}, Connected: true, Silent: true}, {GatewayReport: table.GatewayReport{Local: "10.0.2.2"}, Connected: true},
	}}})
	options := c.options()
	options.Reconciler, options.SkipNameValidation = c, new(true)
	workers, err := controller.NewUnmanaged(c.Name(), options)
	if err != nil || workers.Watch(c.source()) != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = workers.Start(t.Context()) })
	controllertest.Await(t, "the slice that comes last", func() bool { return controllertest.Exists(t, kube, last) && len(last.Endpoints) == 1 })
}
