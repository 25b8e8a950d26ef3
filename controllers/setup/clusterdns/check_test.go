package clusterdns

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestCheckCountsReadyServers(t *testing.T) {
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
	c.expect("MCS API", true, "v1alpha1")
	c.expect("servers", false, "0 of 0")
	for _, step := range []struct {
		address string
		ready   bool
		want    string
	}{{"192.0.2.1", false, "0 of 1"}, {"192.0.2.2", true, "1 of 2"}} {
		controllertest.Create(t, kube, &discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{Namespace: c.namespace, GenerateName: "dns-", Labels: map[string]string{discoveryv1.LabelServiceName: ServiceName}},
			AddressType: discoveryv1.AddressTypeIPv4,
			Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{step.address}, Conditions: discoveryv1.EndpointConditions{Ready: &step.ready}}},
		})
		c.expect("servers", step.ready, step.want)
	}
	controllertest.Delete(t, kube, c.service())
	c.expect("servers", false, "there is no Service")
}

func TestNodeLocalDNSThatBypassesTheZoneIsNamed(t *testing.T) {
	const (
		name     = "node-local-dns"
		standard = "in-addr.arpa:53 {\n  forward . __PILLAR__CLUSTER__DNS__ {\n    force_tcp\n  }\n}\n.:53 {\n  forward . __PILLAR__UPSTREAM__SERVERS__\n}\n"
	)
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}, name: {corefileKey: standard}}, coreDNSName)
	if notes := strings.Join(c.run(PlanInstall).Notes, "\n"); !strings.Contains(notes, "add a server block to ConfigMap kube-system/node-local-dns") {
		t.Errorf("notes: %s", notes)
	}
	c.expect("NodeLocal DNS", false, "past the cluster's DNS")
	for want, text := range map[string]string{
		"has a rule":         standard + "clusterset.local:53 {\n  forward . __PILLAR__CLUSTER__DNS__\n}\n",
		"forwards all zones": strings.Replace(standard, "UPSTREAM__SERVERS", "CLUSTER__DNS", 1),
	} {
		c.update(name, func(cm *corev1.ConfigMap) { cm.Data[corefileKey] = text })
		c.expect("NodeLocal DNS", true, want)
	}
}
