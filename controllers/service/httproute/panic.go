package httproute

import (
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/federation"
)

// translateOrRefuse makes a route unusable if translating it panics. A translation changes nothing but itself.
func translateOrRefuse(d directory, r *route, port federation.ServicePort) (t *translation) {
	if d.onPanic != nil {
		defer func() {
			if value := recover(); value != nil {
				d.onPanic(fmt.Sprintf("%s %s", r.kind, client.ObjectKeyFromObject(r)), value)
				t = &translation{directory: d, port: port}
				r.unusable = problemf(gatewayapi.RouteReasonUnsupportedValue,
					"a bug in Causeway keeps it from compiling the route: undo the route's last change, and report the stack in the operator's log")
			}
		}()
	}
	return translate(d, r, port)
}
