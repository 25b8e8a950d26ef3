package export

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func agreeing(cluster federation.ClusterName, order uint64) federation.Export {
	return federation.Export{
		Cluster: cluster, Service: checkout, Order: order, Ports: []federation.ExportedPort{{Name: "dns", Port: 53, Protocol: federation.TCP}},
		Properties: &federation.ServiceProperties{SessionAffinity: true, AffinitySeconds: 10, IPFamilies: []federation.IPFamily{federation.IPv4, federation.IPv6}},
	}
}

func conflictOf(mine federation.Export, all ...federation.Export) (list []metav1.Condition) {
	conflicts(&list, &reconcile.View{Exports: map[federation.ServiceName][]federation.Export{checkout: all}}, mine, 1)
	return list
}

func TestEveryConflictIsOnEveryExportAndNamesTheOtherCluster(t *testing.T) {
	for reason, differ := range map[string]func(*federation.Export){
		"TypeConflict": func(x *federation.Export) { x.Headless = true },
		"PortConflict": func(x *federation.Export) {
			x.OtherPorts = []federation.ExportedPort{{Name: "dns-udp", Port: 53, Protocol: federation.UDP}}
		},
		"SessionAffinityConflict":       func(x *federation.Export) { x.Properties.SessionAffinity = false },
		"SessionAffinityConfigConflict": func(x *federation.Export) { x.Properties.AffinitySeconds = 20 },
		"InternalTrafficPolicyConflict": func(x *federation.Export) { x.Properties.InternalTrafficPolicy = "Local" },
		"TrafficDistributionConflict":   func(x *federation.Export) { x.Properties.TrafficDistribution = "PreferClose" },
		"IPFamilyConflict":              func(x *federation.Export) { x.Properties.IPFamilies = []federation.IPFamily{federation.IPv6} },
		"LabelsConflict":                func(x *federation.Export) { x.Properties.Labels = map[string]string{"a": "b"} },
		"AnnotationsConflict":           func(x *federation.Export) { x.Properties.Annotations = map[string]string{"a": "b"} },
		"TypeConflict,LabelsConflict":   func(x *federation.Export) { x.Headless, x.Properties.Labels = true, map[string]string{"a": "b"} },
	} {
		t.Run(reason, func(t *testing.T) {
			oldest, alike, other := agreeing("us-east", 1), agreeing("us-west", 2), agreeing("eu-west", 3)
			differ(&other)
			for _, mine := range []federation.Export{oldest, alike} {
				controllertest.Want(t, conflictOf(mine, oldest, alike, other), conflict, metav1.ConditionTrue, reason, `in cluster "eu-west"`, `"us-east"`)
			}
			controllertest.Want(t, conflictOf(other, oldest, alike, other), conflict, metav1.ConditionTrue, reason, `in cluster "us-east"`)
		})
	}
}

func TestWhatMeansTheSameOrIsNotStatedIsNoConflict(t *testing.T) {
	released, mine, other := agreeing("us-east", 1), agreeing("us-west", 2), agreeing("eu-west", 3)
	released.Properties = nil
	other.Properties.InternalTrafficPolicy, other.Properties.IPFamilies = "Cluster", []federation.IPFamily{federation.IPv6, federation.IPv4}
	controllertest.Want(t, conflictOf(mine, released, mine, other), conflict, metav1.ConditionFalse, "NoConflicts")
}

func TestAppProtocolsConflictOnlyBeyondLetterCase(t *testing.T) {
	mine, other := agreeing("us-east", 1), agreeing("us-west", 2)
	mine.Ports[0].AppProtocol, other.Ports[0].AppProtocol = "grpc", "GRPC"
	controllertest.Want(t, conflictOf(mine, mine, other), conflict, metav1.ConditionFalse, "NoConflicts")
	other.Ports[0].AppProtocol = "HTTP"
	controllertest.Want(t, conflictOf(mine, mine, other), conflict, metav1.ConditionTrue, "PortConflict")
}
