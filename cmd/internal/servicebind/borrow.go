package servicebind

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/causeway-mesh/causeway/controllers/boundservice"
)

// borrowed is the value of boundservice.AnnotationBorrowed.
type borrowed struct {
	// Selector is what Bypass has written. Any other comes from a sync.
	Selector map[string]string `json:"selector"`
	// Guarded and TargetPorts are what it has replaced; the latter by "80/TCP".
	Guarded     bool                          `json:"guarded,omitempty"`
	TargetPorts map[string]intstr.IntOrString `json:"targetPorts,omitempty"`
}

// borrowedBy returns false if the annotation is missing or damaged. The Service then keeps its selector.
func borrowedBy(service *corev1.Service) (b borrowed, ok bool) {
	err := json.Unmarshal([]byte(service.Annotations[boundservice.AnnotationBorrowed]), &b)
	return b, err == nil && len(b.Selector) > 0
}

// ownsSelector says whether a Service selects pods by a selector that Bypass has not written.
func ownsSelector(service *corev1.Service) bool {
	b, _ := borrowedBy(service)
	return boundservice.SelectsPods(service) && !maps.Equal(b.Selector, service.Spec.Selector)
}

// borrow gives a bound Service the selector and the target ports of source.
func borrow(service, source *corev1.Service) {
	b, _ := borrowedBy(service)
	b.Selector, b.Guarded = source.Spec.Selector, b.Guarded || boundservice.Guarded(service)
	if b.TargetPorts == nil {
		b.TargetPorts = map[string]intstr.IntOrString{}
	}
	before := slices.Clone(service.Spec.Ports)
	takeSelector(service, source)
	for i, p := range before {
		if _, kept := b.TargetPorts[portKey(p)]; !kept && p.TargetPort != service.Spec.Ports[i].TargetPort {
			b.TargetPorts[portKey(p)] = p.TargetPort
		}
	}
	text, _ := json.Marshal(b) // it cannot fail for these types
	service.Annotations[boundservice.AnnotationBorrowed] = string(text)
}

// giveBack undoes borrow, and keeps a guard that the operator has added since.
func (b borrowed) giveBack(service *corev1.Service) {
	if b.Guarded || boundservice.Guarded(service) {
		boundservice.Guard(service)
		return // the operator copies a guarded Service's ports to its source
	}
	service.Spec.Selector = nil
	for i, p := range service.Spec.Ports {
		if was, changed := b.TargetPorts[portKey(p)]; changed {
			service.Spec.Ports[i].TargetPort = was
		}
	}
}

func portKey(p corev1.ServicePort) string { return fmt.Sprintf("%d/%s", p.Port, p.Protocol) }

func forgetBypass(service *corev1.Service) {
	delete(service.Annotations, boundservice.AnnotationBypass)
	delete(service.Annotations, boundservice.AnnotationBorrowed)
}
