package callers

import (
	"maps"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// running returns a pod with those addresses.
func running(namespace, name, account string, ips ...string) *corev1.Pod {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       corev1.PodSpec{ServiceAccountName: account, Containers: []corev1.Container{{Name: "main", Image: "none"}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
	for _, ip := range ips {
		pod.Status.PodIP, pod.Status.PodIPs = ips[0], append(pod.Status.PodIPs, corev1.PodIP{IP: ip})
	}
	return pod
}

func TestWhichPodAnAddressIdentifies(t *testing.T) {
	const a, b = "10.0.0.1", "fd00::1"
	web := func(ips ...string) *corev1.Pod { return running("shop", "web-1", "web", ips...) }
	in := func(phase corev1.PodPhase, pod *corev1.Pod) *corev1.Pod { pod.Status.Phase = phase; return pod }
	job, onNode, terminating := running("jobs", "job-1", "", a), web(a), web(a)
	onNode.Spec.HostNetwork, terminating.DeletionTimestamp = true, new(metav1.Now())
	for name, c := range map[string]struct {
		updates []*corev1.Pod
		want    map[string]string
	}{
		"dual stack":                   {[]*corev1.Pod{web(a, b)}, map[string]string{a: "shop/web", b: "shop/web"}},
		"IPv4-mapped":                  {[]*corev1.Pod{web("::ffff:" + a)}, map[string]string{a: "shop/web"}},
		"no address yet":               {[]*corev1.Pod{web()}, nil},
		"not an address":               {[]*corev1.Pod{web("pod")}, nil},
		"init containers":              {[]*corev1.Pod{in(corev1.PodPending, web(a))}, map[string]string{a: "shop/web"}},
		"terminating":                  {[]*corev1.Pod{terminating}, map[string]string{a: "shop/web"}},
		"finished":                     {[]*corev1.Pod{web(a), in(corev1.PodSucceeded, web(a))}, nil},
		"on the node's network":        {[]*corev1.Pod{onNode}, map[string]string{a: "unknown"}},
		"a new sandbox":                {[]*corev1.Pod{web(a), web(b)}, map[string]string{b: "shop/web"}},
		"the same name, another pod":   {[]*corev1.Pod{web(a), running("shop", "web-1", "admin", a)}, map[string]string{a: "shop/admin"}},
		"two callers":                  {[]*corev1.Pod{web(a, b), job}, map[string]string{a: "unknown", b: "shop/web"}},
		"two pods of one caller":       {[]*corev1.Pod{web(a), running("shop", "web-2", "web", a)}, map[string]string{a: "shop/web"}},
		"one of those fails":           {[]*corev1.Pod{web(a), running("shop", "web-2", "web", a), in(corev1.PodFailed, web(a))}, map[string]string{a: "shop/web"}},
		"the previous owner goes last": {[]*corev1.Pod{web(a), job, in(corev1.PodFailed, web(a))}, map[string]string{a: "jobs/default"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, replayed := newIndex(), map[netip.Addr]access.Caller{}
			for _, pod := range c.updates {
				for _, change := range x.set(pod, claimOf(pod)) {
					if replayed[change.Address] = change.Caller; change.Removed {
						delete(replayed, change.Address)
					}
				}
			}
			got := map[string]string{}
			for address, caller := range x.all() {
				got[address.String()] = caller.String()
			}
			if !maps.Equal(got, c.want) || !maps.Equal(replayed, x.all()) {
				t.Errorf("got %v, and by changes %v; want %v", got, replayed, c.want)
			}
		})
	}
}
