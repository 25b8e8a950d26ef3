package serviceimport

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/federation"
)

func (r *rig) clusterIPs() (out []string) {
	for _, s := range r.services() {
		out = append(out, s.Spec.ClusterIPs...)
	}
	return out
}

// unexport imports the service, takes its exports away, and returns them.
func (r *rig) unexport() []federation.Export {
	r.reconcile()
	exports := r.fake.view.Exports[r.name]
	delete(r.fake.view.Exports, r.name)
	r.reconcile()
	return exports
}

func (r *rig) releaseAfter(d time.Duration, limit int) {
	r.t.Helper()
	r.at = r.at.Add(d)
	r.restart()
	if err := r.releaseAddresses(r.t.Context(), limit); err != nil {
		r.t.Fatal(err)
	}
}

func TestAnImportThatReturnsInTimeHasItsOldAddresses(t *testing.T) {
	for kind, newRig := range map[string]func(*testing.T) *rig{"ClusterSetIP": newRig, "headless": newHeadless} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t)
			r.gateways("10.0.0.1")
			r.reconcile()
			addresses, exports := r.clusterIPs(), r.unexport()
			if r.get() != nil {
				t.Fatal("the import is left")
			}
			for _, s := range r.services() {
				// No garbage collector runs here. It would delete a Service with an owner.
				if list, err := r.gatewaySlices(t.Context(), &s, federation.TCP); err != nil || len(list)+len(s.OwnerReferences)+len(s.Finalizers) > 0 || !managed(&s) {
					t.Errorf("%+v has the slices %v: %v", s.ObjectMeta, list, err)
				}
			}

			r.releaseAfter(addressRetention-2*time.Second, maxKeptAddresses)
			r.fake.view.Exports[r.name] = exports
			r.want(metav1.ConditionTrue, ready)
			r.releaseAfter(time.Hour, 0)
			if got := r.clusterIPs(); len(got) == 0 || !slices.Equal(got, addresses) {
				t.Errorf("the addresses are %v, and were %v", got, addresses)
			}

			r.unexport()
			if r.releaseAfter(addressRetention, maxKeptAddresses); len(r.services()) > 0 {
				t.Errorf("%v are kept for too long", r.clusterIPs())
			}
		})
	}
}

func TestTheOldestKeptAddressesGoFirst(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"a", "b", "c"} {
		r.at = r.at.Add(time.Minute)
		r.as(name).unexport()
	}
	r.releaseAfter(0, 1)
	if left := r.services(); len(left) != 1 || left[0].Labels[mcs.LabelServiceName] != "c" {
		t.Errorf("%+v", left)
	}
}
