package check

import (
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// judgeBypassed is for a Service with boundservice.AnnotationBypass.
func (b Binding) judgeBypassed() Result {
	const undo = "Once Causeway works, run `causewayctl bypass %s --undo --yes`."
	const either = "Run `causewayctl bypass %[1]s --yes` again, or end the bypass with `causewayctl bypass %[1]s --undo --yes`."
	s, name := b.Service, b.name()
	rules := slices.DeleteFunc(boundservice.Needs(b.Import, nil), func(n boundservice.Need) bool { return n == boundservice.NeedUnknown })
	switch {
	case boundservice.Fenced(b.Import) && (boundservice.SelectsPods(s) || boundservice.Bypass(b.Slices) != ""):
		return binding.fail("%s is bypassed, so its callers reach this cluster's pods past the fence, %s", name, pastTheFence).fix(undo, name)
	case s.Annotations[boundservice.AnnotationBypass] == boundservice.BypassEnding:
		return binding.warn("`bypass --undo` has not finished with %s", name).fix(undo, name)
	case !boundservice.SelectsPods(s):
		return binding.warn("%s was bypassed, but a fence or a sync has taken its selector", name).fix(either, name)
	case b.hasReady(true):
		return binding.fail("`bypass` has not finished with %s, which still leads to the gateways", name).fix(either, name)
	case !b.hasReady(false):
		return binding.fail("%s is bypassed and has no ready pod, so its calls fail", name).fix(either, name)
	case len(rules) > 0 && metav1.HasAnnotation(s.ObjectMeta, boundservice.AnnotationBorrowed):
		return binding.warn("%s is bypassed: its calls go to its own pods, past its rules %s", name, rules).fix(undo, name)
	}
	return binding.warn("%s is bypassed: its calls go to its own pods, follow no policy and do not fail over", name).fix(undo, name)
}

// hasReady says whether Causeway's slices, or else the others, have a ready endpoint.
func (b Binding) hasReady(ours bool) bool {
	return slices.ContainsFunc(b.Slices, func(s discoveryv1.EndpointSlice) bool {
		return boundservice.Ours(&s) == ours && slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) })
	})
}

func hasLocalPods(slice discoveryv1.EndpointSlice) bool {
	return slice.Labels[boundservice.LabelLocalPods] != ""
}
