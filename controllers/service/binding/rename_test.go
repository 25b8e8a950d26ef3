package binding

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// parseEndpoints reads words such as "1=a": the address 1 has the pod a. The pod may be missing, and a leading "-" means not ready.
func parseEndpoints(text string) (s discoveryv1.EndpointSlice) {
	for word := range strings.FieldsSeq(text) {
		word, withdrawn := strings.CutPrefix(word, "-")
		address, pod, isNamed := strings.Cut(word, "=")
		e := discoveryv1.Endpoint{Addresses: []string{address}, Conditions: discoveryv1.EndpointConditions{Ready: new(!withdrawn)}}
		if isNamed {
			e.TargetRef = &corev1.ObjectReference{Name: pod}
		}
		s.Endpoints = append(s.Endpoints, e)
	}
	return s
}

func formatEndpoints(s *discoveryv1.EndpointSlice) string {
	var words []string
	for _, e := range s.Endpoints {
		word := strings.TrimSuffix(e.Addresses[0]+"="+podOf(e).Name, "=")
		if !isReady(e) {
			word = "-" + word
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestNoReadyEndpointChangesItsPodOrItsAddressInOneWrite(t *testing.T) {
	for name, writes := range map[string][]string{
		"names come":             {"1 2", "-1 2", "1=a 2", "1=a -2", "1=a 2=b"},
		"names go":               {"1=a 2=b", "-1=a 2=b", "1 2=b", "1 -2=b", "1 2"},
		"the only gateway":       {"1=a", "-1=a", "1"},
		"on standby":             {"-1=a -2=b", "-1 -2"},
		"standby ends":           {"-1=a -2=b", "1 2"},
		"a pod moves":            {"1=a 2=b", "2=b -3=a", "2=b 3=a"},
		"two pods swap":          {"1=a 2=b", "-1=a 2=b", "-1=b -2=b", "1=b 2=a"},
		"unnamed gateways roll":  {"1 2", "2 3"},
		"a gateway joins first":  {"1", "1 2=b", "-1 2=b", "1=a 2=b"},
		"a named gateway leaves": {"1=a 2=b", "-1 2=b"},
	} {
		have := parseEndpoints(writes[0])
		for _, want := range append(writes[1:], writes[len(writes)-1]) {
			next := parseEndpoints(writes[len(writes)-1])
			renameInSteps(&next, []discoveryv1.EndpointSlice{have})
			if got := formatEndpoints(&next); got != want {
				t.Errorf("%s: after %q comes %q, want %q", name, formatEndpoints(&have), got, want)
			}
			have = next
		}
	}
}

func TestWatchersSeeEveryStepOfARename(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	web, _ := r.bindWeb()
	first := r.awaitNames(unnamed)
	events, err := kubernetes.NewForConfigOrDie(r.config).DiscoveryV1().EndpointSlices(namespace).Watch(t.Context(),
		metav1.ListOptions{FieldSelector: "metadata.name=" + first.Name, ResourceVersion: first.ResourceVersion})
	if err != nil {
		t.Fatal(err)
	}
	defer events.Stop()
	r.annotate(web, boundservice.AnnotationNameGateways, `"true"`)
	last := r.awaitNames(both)
	var got []string
	for event := range events.ResultChan() {
		s := event.Object.(*discoveryv1.EndpointSlice)
		got = append(got, strings.NewReplacer("10.0.0.", "", "gateway-", "g").Replace(formatEndpoints(s)))
		if slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool { return !*e.Conditions.Serving }) {
			t.Errorf("a gateway has stopped serving: %v", s.Endpoints)
		}
		if s.Generation == last.Generation {
			break
		}
	}
	if want := []string{"-1 2", "1=g0 2", "1=g0 -2", "1=g0 2=g1"}; !slices.Equal(got, want) {
		t.Errorf("the writes are %q, want %q", got, want)
	}
}

func TestASliceThatHasChangedSinceItWasReadIsNotWritten(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	current := slice("other", "other", "test", "http", 80, "10.0.0.1")
	controllertest.Create(t, r.kube, current)
	stale, want := current.DeepCopy(), current.DeepCopy()
	current.Endpoints[0].Addresses[0], want.Endpoints[0].Addresses[0] = "10.0.0.2", "10.0.0.3"
	r.update(current)
	err := NewController(r.kube, r.recorder, gatewayNamespace, nil).write(t.Context(), []discoveryv1.EndpointSlice{*stale}, []discoveryv1.EndpointSlice{*want})
	if controllertest.Exists(t, r.kube, current); err != nil || formatEndpoints(current) != "10.0.0.2" {
		t.Errorf("the slice has %s, and the error is %v", formatEndpoints(current), err)
	}
}
