package check

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestTheUsualMistakesOfAReplicatedSystemAreNamed(t *testing.T) {
	const podIP = "valueFrom: {fieldRef: {fieldPath: status.podIP}}"
	const env = "env: [{name: IP, " + podIP + "}]"
	for _, c := range []struct {
		container     string
		flat, unready bool
		want          string
	}{
		{container: "ports: [{name: peer, containerPort: 2380, protocol: TCP}, {containerPort: 7000, protocol: TCP}]", want: "omits ports of its pods: 2380 (peer)"},
		{container: "ports: [{containerPort: 2379, protocol: TCP}, {name: api, containerPort: 1, protocol: TCP}, {name: metrics, containerPort: 2, protocol: TCP}]"},
		{container: "ports: [{containerPort: 2380, protocol: TCP}]", flat: true},
		{container: env + `, args: ["--advertise-urls=http://me:secret@$(IP):2380"]`, want: "this cluster: --advertise-urls"},
		{container: env + `, args: ["--advertise-urls=http://$(IP):2380"]`, flat: true},
		{container: env + `, command: [sh, -c, "exec redis --cluster-announce-ip ${IP}"]`, want: ": --cluster-announce-ip"},
		{container: env + `, args: [--no_advertise, "--addr=$(IP)", --cluster_advertise, "$(IPS).db.shop.svc.clusterset.local"]`},
		{container: "env: [{name: IP, " + podIP + `}, {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(IP):8008"}]`, want: ": PATRONI_RESTAPI_CONNECT_ADDRESS"},
		{container: "env: [{name: BROADCAST_ADDRESS, " + podIP + "}]", want: ": BROADCAST_ADDRESS"},
		{container: `args: [--advertise, "db-0.db.shop.svc:1"]`, flat: true, want: ": --advertise"},
		{container: `env: [{name: ADVERTISED_LISTENERS, value: db-0.db.shop.svc.cluster.local}]`, want: ": ADVERTISED_LISTENERS"},
		{container: `args: ["cockroach start --advertise-host $(hostname -f) --announce=$(hostname -i)"]`, want: ": --advertise-host"},
		{unready: true, want: "no name: db-0"},
	} {
		var pod corev1.Pod
		if err := yaml.UnmarshalStrict([]byte("{metadata: {name: db-0}, status: {phase: Running}, spec: {containers: [{"+c.container+"}]}}"), &pod); err != nil {
			t.Fatal(err)
		}
		f := healthy(2)
		f.Service.Import.Value.Spec.Type = mcs.Headless
		f.Service.Members.Value = &Members{Pods: []corev1.Pod{pod, pod}, Service: corev1.ServiceSpec{PublishNotReadyAddresses: !c.unready,
			Ports: []corev1.ServicePort{{Protocol: "TCP", TargetPort: intstr.FromInt32(2379)}, {Protocol: "TCP", TargetPort: intstr.FromString("api")}}}}
		if c.flat {
			f.Federation().Spec.PodNetwork = api.PodNetworkFlat
		}
		switch got := Judge(f).Results(Warning); {
		case c.want == "" && len(got) == 0:
		case c.want == "" || len(got) != 1 || !got[0].Advisory || !strings.Contains(got[0].Message, c.want) || strings.Contains(got[0].Message, "secret"):
			t.Errorf("%s: got %+v, want %q", c.container, got, c.want)
		}
	}
}
