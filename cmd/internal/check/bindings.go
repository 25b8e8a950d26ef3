package check

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Binding is a Service with the annotation api.AnnotationImport, or one that may need it: it has the name of an
// import with an active cluster, or `bind --always` has moved its selector.
type Binding struct {
	Service *corev1.Service
	// Import is the one that it names, or else that of its own name; nil if there is none.
	Import *mcs.ServiceImport
	Slices []discoveryv1.EndpointSlice
	// Endpoints are nil if there are none, or they are not needed or cannot be read.
	Endpoints *metav1.PartialObjectMetadata
	// Moved says that `bind --always` has created a Service for its selector.
	Moved bool
}

// checkBindings has no result in a cluster without any.
func checkBindings(j judge) []Result {
	if j.Bindings.Err != nil {
		return []Result{binding.unread(j.Bindings.Err)}
	}
	var out []Result
	for _, b := range j.Bindings.Value {
		if metav1.HasAnnotation(b.Service.ObjectMeta, api.AnnotationImport) {
			out = append(out, b.judge())
		} else {
			out = append(out, b.judgeUnbound()...)
		}
	}
	return bounded(binding, out)
}

func (b Binding) name() string { return b.Service.Namespace + "/" + b.Service.Name }

const pastTheFence = "also while this cluster is not the active one"

func (b Binding) judge() Result {
	s, name, fenced := b.Service, b.name(), boundservice.Fenced(b.Import)
	ours := func(slice discoveryv1.EndpointSlice) bool { return boundservice.Ours(&slice) }
	selects, bypass := boundservice.SelectsPods(s), boundservice.Bypass(b.Slices)
	switch reason, cause, remedy := serviceimport.BindingFault(s, b.Import); {
	case metav1.HasAnnotation(s.ObjectMeta, boundservice.AnnotationBypass):
		return b.judgeBypassed()
	case reason != "":
		return binding.fail("%s: %s", name, cause).fix("%s.", explain.Capitalized(remedy))
	case selects && fenced:
		return b.remedy(binding.fail("%s has a selector, so its callers reach this cluster's pods past the fence of %s, %s", name, b.Import.Name, pastTheFence))
	case bypass != "" && fenced:
		return b.remedy(binding.fail("the EndpointSlice %s of %s takes calls past the fence of %s, %s", bypass, name, b.Import.Name, pastTheFence))
	case !slices.ContainsFunc(b.Slices, ours):
		return binding.fail("%s has no EndpointSlice that leads to the gateways", name).
			fix("See `kubectl --namespace %s describe service %s` and the import's conditions. The operator may need an upgrade, or the Service an IP family of the import.", s.Namespace, s.Name)
	case metav1.HasAnnotation(s.ObjectMeta, boundservice.AnnotationMoving):
		return binding.warn("`bind --always` or `unbind` has not finished with %s, whose calls go to its own pods", name).fix("Run that command again.")
	case slices.ContainsFunc(b.Slices, hasLocalPods):
		return binding.warn("no gateway takes the clients of %s, so its calls go to this cluster's pods and follow no policy", name).fix("Bring the gateways back. The calls then return by themselves.")
	case selects && b.Moved:
		return b.remedy(binding.warn("%s has its selector back, so calls go to its own pods, past the gateways and their policies", name))
	case selects:
		return binding.ok("%s falls back on the import %s", name, b.Import.Name)
	case bypass != "":
		return b.remedy(binding.warn("%s has no selector, but its EndpointSlice %s takes calls past the gateways", name, bypass))
	}
	return binding.ok("%s leads to the import %s", name, b.Import.Name)
}

func (b Binding) judgeUnbound() []Result {
	switch s := b.Service; {
	case b.Moved:
		return []Result{b.remedy(binding.warn("%s has lost the binding that `bind --always` has made, so its calls take no gateway and follow no policy", b.name()))}
	case s.Spec.ClusterIP == corev1.ClusterIPNone || !boundservice.SelectsPods(s) && boundservice.Bypass(b.Slices) == "":
		return nil
	}
	r := b.remedy(binding.warn("%s is not bound, so its callers reach this cluster's pods past the fence, %s", b.name(), pastTheFence))
	r.Advisory = true // its callers may all use the clusterset.local name
	return []Result{r}
}

// remedy says how all calls come to take the gateways. It advises no deletion: `bind` deletes what Kubernetes has left, and nothing else.
func (b Binding) remedy(p problem) Result {
	const own = "Leave that as it is, and give callers a Service of your own: " + boundservice.OwnerDocs
	s, selects := b.Service, boundservice.SelectsPods(b.Service)
	imported := s.Name
	if b.Import != nil {
		imported = b.Import.Name
	}
	switch owner, foreign := metav1.GetControllerOf(s), boundservice.Foreign(b.Endpoints, b.Slices); {
	case foreign != "":
		return p.fix("Another controller is at work: %s. %s", foreign, own)
	case selects && owner != nil:
		return p.fix("The %s %s owns the Service. %s", owner.Kind, owner.Name, own)
	case selects && imported != s.Name:
		return p.fix("Remove the selector, and run `causewayctl bind %s --import %s`.", b.name(), imported)
	case selects:
		return p.fix("Run `causewayctl bind %s --always`, and restart callers that keep a pool. If Git or Helm owns the Service, move the selector there: docs/reference/names.md#in-manifests", b.name())
	}
	return p.fix("Run `causewayctl bind %s --import %s`, which deletes only what Kubernetes has left from a selector.", b.name(), imported)
}
