package httproute

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceports"
	"github.com/causeway-mesh/causeway/federation"
)

// notHTTPRemedy ends the message on a port whose requests the gateways do not read.
const notHTTPRemedy = "set appProtocol to http, http2 or grpc on the exported Service, and do not mark the export Passthrough"

// problem is a reason of Gateway API, with cause and remedy.
type problem struct {
	reason  gatewayapi.RouteConditionReason
	message string
}

func problemf(reason gatewayapi.RouteConditionReason, format string, args ...any) *problem {
	return &problem{reason, fmt.Sprintf(format, args...)}
}

// directory resolves the references of routes. It goes by the exports and not by the ServiceImport objects, so that
// a port has its rules before it has clients, and keeps them if somebody deletes the object.
type directory struct {
	self    federation.ClusterName
	exports func(federation.ServiceName) []federation.Export
	// service returns a read-only Service, or nil if there is none.
	service func(client.ObjectKey) *corev1.Service
	// onPanic is told of a panic that costs one route. With nil, panics are not contained.
	onPanic func(subject string, value any)
}

// reference names a Service or a ServiceImport.
type reference struct {
	client.ObjectKey
	isImport bool
}

func (r reference) String() string {
	if r.isImport {
		return "ServiceImport " + r.Name
	}
	return "Service " + r.Name
}

func (r reference) serviceName() federation.ServiceName {
	return federation.ServiceName{Namespace: r.Namespace, Name: r.Name}
}

// referenceTo returns false for any other kind.
func referenceTo(group gatewayapi.Group, kind gatewayapi.Kind, namespace gatewayapi.Namespace, name gatewayapi.ObjectName) (reference, bool) {
	r := reference{ObjectKey: client.ObjectKey{Namespace: string(namespace), Name: string(name)}, isImport: group == mcs.GroupName && kind == "ServiceImport"}
	return r, r.isImport || kind == "Service" && (group == corev1.GroupName || group == "core")
}

// imported is an import with the TCP ports that a reference leads to, under the names that they have there.
type imported struct {
	name  federation.ServiceName
	ports []federation.ExportedPort
	// bypass says why callers of the Service do not pass the gateways; empty if they do.
	bypass string
}

// resolve returns the import that a reference stands for, or why there is none.
func (d directory) resolve(r reference) (out imported, cause string) {
	if r.isImport {
		return d.importOf(r.serviceName())
	}
	service := d.service(r.ObjectKey)
	switch {
	case service == nil:
		return out, fmt.Sprintf("there is no %s: correct the name, or name a ServiceImport", r)
	case !isBound(service) && !slices.ContainsFunc(d.exports(r.serviceName()), func(x federation.Export) bool { return x.Cluster == d.self }):
		return out, fmt.Sprintf("the %s is not bound to an import, and this cluster does not export it: export it, or name a ServiceImport", r)
	case service.Spec.ClusterIP == corev1.ClusterIPNone || service.Spec.Type == corev1.ServiceTypeExternalName:
		return out, fmt.Sprintf("the %s has no cluster IP that could lead to the gateways: name the ServiceImport", r)
	}
	all, cause := d.importOf(federation.ServiceName{Namespace: r.Namespace, Name: cmp.Or(service.Annotations[api.AnnotationImport], r.Name)})
	if out.name = all.name; boundservice.SelectsPods(service) {
		out.bypass = fmt.Sprintf("the %s has a selector, which leads its callers past the gateways: run `causewayctl bind --always`, or name the ServiceImport", r)
	}
	for _, port := range all.ports {
		i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Port == int32(port.Port) && cmp.Or(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
		})
		if i >= 0 {
			port.Name = service.Spec.Ports[i].Name
			out.ports = append(out.ports, port)
		}
	}
	return out, cause
}

func isBound(service *corev1.Service) bool {
	return service != nil && service.Annotations[api.AnnotationImport] != ""
}

func (d directory) importOf(name federation.ServiceName) (out imported, cause string) {
	exports := d.exports(name)
	callable := federation.Callable(exports, d.self)
	switch {
	case len(exports) == 0:
		return out, fmt.Sprintf("no cluster exports %s: export it, or correct the name", name)
	case len(callable) == 0:
		return out, fmt.Sprintf("no exporter of %s allows this cluster to call it: see `causewayctl explain %[1]s`", name)
	case federation.HeadlessService(exports):
		return out, fmt.Sprintf("the import %s is headless: export a Service with a cluster IP", name)
	}
	return imported{name: name, ports: slices.DeleteFunc(serviceports.Merge(callable), func(p federation.ExportedPort) bool { return p.Protocol != federation.TCP })}, ""
}

func parentOf(of *route, ref gatewayapi.ParentReference) (reference, bool) {
	return referenceTo(ptr.Deref(ref.Group, gatewayapi.GroupName), ptr.Deref(ref.Kind, "Gateway"), ptr.Deref(ref.Namespace, gatewayapi.Namespace(of.GetNamespace())), ref.Name)
}

// mistake says what to write for a parent that is ignored, but probably meant for Causeway. It is for warnings
// only: a controller may write no status for a parent that is not its own.
func (d directory) mistake(of *route, ref gatewayapi.ParentReference) string {
	asImport := fmt.Sprintf("write the parent as {group: %s, kind: ServiceImport, name: %s}", mcs.GroupName, ref.Name)
	switch r, known := parentOf(of, ref); {
	case r.isImport || of.meshOn(ref) != "":
	case !known && isService(ref):
		return `a Service as a parent needs group: "". Add that, or ` + asImport
	case !known && ptr.Deref(ref.Kind, "") == "ServiceImport":
		return "its group is wrong or missing: " + asImport
	case known && !isBound(d.service(r.ObjectKey)) && len(d.exports(r.serviceName())) > 0:
		return fmt.Sprintf("the Service is not bound, so its callers pass no gateway: run `causewayctl bind %s --always`, or %s", r.ObjectKey, asImport)
	}
	return ""
}

// parentPorts returns the HTTP ports that a route's parentRef selects. It returns neither ports nor a problem for a
// parent that is another controller's: a Gateway, or a Service that is not bound. It returns both for a Service that
// has got a selector since the route was accepted, as by a sync from Git: the import's other callers still need the route.
func (d directory) parentPorts(of *route, ref gatewayapi.ParentReference) ([]federation.ServicePort, *problem) {
	r, known := parentOf(of, ref)
	switch mesh := of.meshOn(ref); {
	case !known || !r.isImport && !isBound(d.service(r.ObjectKey)):
		return nil, nil
	case mesh != "":
		return nil, problemf(reasonConflicted, "the controller %s applies this route to the Service, and it must not be applied twice: "+
			"to have Causeway apply it, name the ServiceImport as the parent", mesh)
	case r.Namespace != of.GetNamespace():
		return nil, problemf(gatewayapi.RouteReasonUnsupportedValue, "consumer routes are not supported: move the route to the namespace %s", r.Namespace)
	}
	parent, cause := d.resolve(r)
	if !of.inForceFor(ref) {
		cause = cmp.Or(parent.bypass, cause)
	}
	if cause != "" {
		return nil, &problem{gatewayapi.RouteReasonNoMatchingParent, cause}
	}
	selected := slices.DeleteFunc(parent.ports, func(p federation.ExportedPort) bool {
		return ref.Port != nil && *ref.Port != int32(p.Port) || ref.SectionName != nil && string(*ref.SectionName) != p.Name
	})
	var ports []federation.ServicePort
	for _, p := range selected {
		if federation.IsHTTP(p.AppProtocol) {
			ports = append(ports, p.Of(parent.name))
		}
	}
	switch {
	case len(selected) == 0:
		return nil, problemf(gatewayapi.RouteReasonNoMatchingParent, "the %s has no such TCP port: correct port or sectionName", r)
	case len(ports) == 0:
		return nil, problemf(gatewayapi.RouteReasonNoMatchingParent, "no selected port of the %s carries HTTP: %s", r, notHTTPRemedy)
	case parent.bypass != "":
		return ports, &problem{gatewayapi.RouteReasonNoMatchingParent, parent.bypass}
	}
	return ports, nil
}

// backendPort resolves a backendRef of a rule on parent. Without a port it has the parent's.
func (d directory) backendPort(parent federation.ServicePort, ref gatewayapi.BackendObjectReference) (federation.ServicePort, *problem) {
	namespace, number := parent.Service.Namespace, ptr.Deref(ref.Port, int32(parent.Port))
	r, known := referenceTo(ptr.Deref(ref.Group, corev1.GroupName), ptr.Deref(ref.Kind, "Service"), ptr.Deref(ref.Namespace, gatewayapi.Namespace(namespace)), ref.Name)
	var none federation.ServicePort
	switch {
	case !known:
		return none, problemf(gatewayapi.RouteReasonInvalidKind, "%s is neither a Service nor a ServiceImport of the group %s: correct group and kind", ref.Name, mcs.GroupName)
	case r.Namespace != namespace:
		return none, problemf(gatewayapi.RouteReasonRefNotPermitted, "the %s is in the namespace %s: name a backend in the route's own namespace", r, r.Namespace)
	}
	backend, cause := d.resolve(r)
	i := slices.IndexFunc(backend.ports, func(p federation.ExportedPort) bool { return int32(p.Port) == number })
	switch {
	case cause != "":
		return none, &problem{gatewayapi.RouteReasonBackendNotFound, cause}
	case i < 0:
		return none, problemf(gatewayapi.RouteReasonBackendNotFound, "the %s has no TCP port %d: correct the port", r, number)
	case !federation.IsHTTP(backend.ports[i].AppProtocol):
		return none, problemf(gatewayapi.RouteReasonUnsupportedProtocol, "the port %d of the %s does not carry HTTP: %s", number, r, notHTTPRemedy)
	}
	return backend.ports[i].Of(backend.name), nil
}
