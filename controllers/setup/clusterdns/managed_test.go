package clusterdns

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// releasedBlock is a rule of ours that stored Corefiles may have.
const releasedBlock = `clusterset.local:53 {
    # Managed by causewayctl dns.
    errors
    forward . ADDRESS {
        max_concurrent 1000
    }
}
`

func withBlock(t *testing.T, block string) *cluster {
	t.Helper()
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
	c.update(coreDNSName, func(cm *corev1.ConfigMap) { cm.Data[corefileKey] += strings.ReplaceAll(block, "ADDRESS", c.address) })
	return c
}

func TestTheRuleOfAnEarlierReleasePassesAndIsUpdated(t *testing.T) {
	c := withBlock(t, releasedBlock)
	c.expect("forwarding", true, "`causewayctl dns install` changes it to TCP")
	c.run(PlanInstall)
	if got, want := c.data()[coreDNSName][corefileKey], plain+strings.ReplaceAll(wantBlock, "ADDRESS", c.address); got != want {
		t.Errorf("the Corefile is:\n%s", got)
	}
	c.expect("forwarding", true, "CoreDNS loads a change")
}

func TestARuleThatWorksIsKeptIfItWasEditedOrCannotBe(t *testing.T) {
	for name, arrange := range map[string]func(*testing.T) *cluster{
		"edited": func(t *testing.T) *cluster { return withBlock(t, strings.Replace(releasedBlock, "errors", "log", 1)) },
		"reconciled": func(t *testing.T) *cluster {
			c := withBlock(t, releasedBlock)
			c.update(coreDNSName, func(cm *corev1.ConfigMap) {
				metav1.SetMetaDataLabel(&cm.ObjectMeta, "addonmanager.kubernetes.io/mode", "Reconcile")
			})
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			if plan := arrange(t).run(PlanInstall); len(plan.Changes) > 0 || len(plan.Notes) != 1 || !strings.Contains(plan.Notes[0], "add force_tcp") {
				t.Errorf("got %+v", plan)
			}
		})
	}
}

func TestAManagedDNSIsAnsweredWithItsPlatformsWay(t *testing.T) {
	autoMode := metav1.ObjectMeta{Name: "i-0123", Labels: map[string]string{"eks.amazonaws.com/compute-type": "auto"}}
	for name, tc := range map[string]struct {
		node          metav1.ObjectMeta
		mounts        []string
		manager       string
		refusal, note string
	}{
		"Auto Mode":                 {node: autoMode, refusal: "dns.md#eks-auto-mode"},
		"Auto Mode beside CoreDNS":  {node: autoMode, mounts: []string{coreDNSName}, note: "dns.md#eks-auto-mode"},
		"Autopilot":                 {node: metav1.ObjectMeta{Name: "gk3-prod-pool-1"}, mounts: []string{kubeDNSName}, refusal: "dns.enabled=false"},
		"GKE Standard":              {node: metav1.ObjectMeta{Name: "gke-prod-pool-1"}, mounts: []string{kubeDNSName}},
		"the CoreDNS add-on of EKS": {node: metav1.ObjectMeta{Name: "ip-10-0-0-1"}, mounts: []string{coreDNSName}, manager: "eks", note: "force_tcp"},
	} {
		t.Run(name, func(t *testing.T) {
			c, node := newCluster(t, data{coreDNSName: {corefileKey: plain}, kubeDNSName: nil}, tc.mounts...), &corev1.Node{ObjectMeta: tc.node}
			controllertest.Create(t, kube, node)
			defer controllertest.Delete(t, kube, node)
			if tc.manager != "" {
				patch := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"replicas": 3}}`))
				if err := kube.Patch(t.Context(), &appsv1.Deployment{ObjectMeta: system("dns")}, patch, client.FieldOwner(tc.manager)); err != nil {
					t.Fatal(err)
				}
			}
			err := CheckWritable(t.Context(), kube, c.namespace)
			if (err != nil) != (tc.refusal != "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
				t.Fatalf("got %v, want the refusal %q", err, tc.refusal)
			}
			if err != nil {
				return
			}
			c.expect("forwarding", false, "does not forward") // it was a dry run
			if notes := strings.Join(c.run(PlanInstall).Notes[1:], "\n"); (notes == "") != (tc.note == "") || !strings.Contains(notes, tc.note) {
				t.Errorf("got the notes %q, want %q", notes, tc.note)
			}
		})
	}
}

func TestAnEditThatTheAPIServerRefusesIsFoundInADryRun(t *testing.T) {
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
	c.update(coreDNSName, func(cm *corev1.ConfigMap) { cm.Immutable = new(true) })
	if err := CheckWritable(t.Context(), kube, c.namespace); err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Errorf("got %v", err)
	}
}
