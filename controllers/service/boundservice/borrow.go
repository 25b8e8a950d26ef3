package boundservice

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// borrowed is the value of AnnotationBorrowed.
type borrowed struct {
	// Selector is what Borrow has written. Any other comes from a sync.
	Selector map[string]string `json:"selector"`
	// Digest is the selectionDigest that Borrow has left. Stored annotations may lack it.
	Digest string `json:"digest,omitempty"`
	// Guarded and TargetPorts are what it has replaced; the latter by "80/TCP".
	Guarded     bool                          `json:"guarded,omitempty"`
	TargetPorts map[string]intstr.IntOrString `json:"targetPorts,omitempty"`
}

// borrowedBy returns the zero value if the annotation is missing or damaged. The Service then keeps its selector.
func borrowedBy(service *corev1.Service) (b borrowed) {
	if json.Unmarshal([]byte(service.Annotations[AnnotationBorrowed]), &b) != nil || len(b.Selector) == 0 {
		return borrowed{}
	}
	return b
}

// BorrowedSelector is the selector that Borrow has last given a Service; nil is none.
func BorrowedSelector(service *corev1.Service) map[string]string { return borrowedBy(service).Selector }

// FollowsSource says whether a Service's selector and ports are as Borrow has left them. If they differ from those of
// its source, the source has then been edited, and is right.
func FollowsSource(service *corev1.Service) bool {
	b := borrowedBy(service)
	return b.Selector != nil && maps.Equal(b.Selector, Selector(service)) && (b.Digest == "" || b.Digest == selectionDigest(service))
}

// Borrow gives a bound Service the selector and the target ports of source.
func Borrow(service, source *corev1.Service) {
	b := borrowedBy(service)
	b.Selector, b.Guarded = source.Spec.Selector, b.Guarded || Guarded(service)
	if b.TargetPorts == nil {
		b.TargetPorts = map[string]intstr.IntOrString{}
	}
	before := slices.Clone(service.Spec.Ports)
	TakeSelector(service, source)
	for i, p := range before {
		if _, kept := b.TargetPorts[portKey(p)]; !kept && p.TargetPort != service.Spec.Ports[i].TargetPort {
			b.TargetPorts[portKey(p)] = p.TargetPort
		}
	}
	b.Digest = selectionDigest(service)
	text, _ := json.Marshal(b) // it cannot fail for these types
	metav1.SetMetaDataAnnotation(&service.ObjectMeta, AnnotationBorrowed, string(text))
}

// GiveBack undoes Borrow, and keeps a guard that the operator has added since.
func GiveBack(service *corev1.Service) {
	b := borrowedBy(service)
	if b.Guarded || Guarded(service) {
		Guard(service)
		return // the operator copies a guarded Service's ports to its source
	}
	service.Spec.Selector = nil
	for i, p := range service.Spec.Ports {
		if was, changed := b.TargetPorts[portKey(p)]; changed {
			service.Spec.Ports[i].TargetPort = was
		}
	}
}

// TakeSelector gives a Service the selector of pods, and the target ports, which a Service without a selector need not have.
func TakeSelector(service, pods *corev1.Service) {
	service.Spec.Selector = maps.Clone(pods.Spec.Selector)
	for i, p := range service.Spec.Ports {
		if n := slices.IndexFunc(pods.Spec.Ports, func(q corev1.ServicePort) bool { return q.Port == p.Port && q.Protocol == p.Protocol }); n >= 0 {
			service.Spec.Ports[i].TargetPort = pods.Spec.Ports[n].TargetPort
		}
	}
}

func portKey(p corev1.ServicePort) string { return fmt.Sprintf("%d/%s", p.Port, p.Protocol) }
