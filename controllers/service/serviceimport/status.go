package serviceimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceports"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// outcome is what became of an import in one round.
type outcome struct {
	exhausted bool
	// direct: clients reach the pods at their own addresses. forbidden: a residency leaves no pod.
	direct, forbidden bool
	// slices: it has EndpointSlices with the MCS labels.
	slices   bool
	refused  string // what the API server said to a write
	noFamily bool   // no gateway has an address of its Service's IP families
	// idle: it is headless, and has no pod that could be reached.
	idle bool
	// propagating: a ready pod is not in DNS yet, because its address is new. unpublished: no other pod is there.
	propagating, unpublished bool
	endpoints                int
	away                     time.Time // since when no gateway takes clients; zero is that one does
	unserved                 bool      // no gateway takes clients now, though one may be about to connect
	failed                   []string  // "gateway gw-1, port 80: address in use"
	foreign                  string    // what stands in the way: `Service "derived-x"`
	wait                     time.Duration
	// udpEndpoints counts the gateways in the slices for UDP ports, endpoints those in the others.
	udpEndpoints int
	portless     []string // see portlessClusters
}

// record notes an error that only a person can mend, for the import's status. It returns the others.
func (o *outcome) record(err error) error {
	var foreign notManagedError
	switch {
	case errors.As(err, &foreign):
		o.foreign = cmp.Or(o.foreign, foreign.what)
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return errBehind // the import goes with its namespace
	case apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsInternalError(err):
		o.refused = cmp.Or(o.refused, err.Error()) // a full range of cluster IPs is an internal error
	default:
		return err
	}
	return nil
}

func setStatus(view *reconcile.View, i *mcs.ServiceImport, m merged, o outcome) {
	i.Status.Clusters = nil
	for _, cluster := range m.clusters {
		i.Status.Clusters = append(i.Status.Clusters, mcs.ClusterStatus{Cluster: cluster})
	}
	i.Status.EndpointSliceObjects = mcs.EndpointSliceObjectsAbsent
	if o.slices {
		i.Status.EndpointSliceObjects = mcs.EndpointSliceObjectsPresent
	}
	ready := string(mcs.ServiceImportConditionReady)
	list := &i.Status.Conditions
	notCarried, why := serviceports.NotCarried(view, m.ports, m.headless)
	if notCarried > 0 && !o.direct {
		condition.False(list, api.ConditionProtocolsSupported, api.ReasonUnsupportedProtocol, why, i.Generation)
	} else {
		meta.RemoveStatusCondition(list, api.ConditionProtocolsSupported)
	}
	tellPortless(i, o)
	switch {
	case o.foreign != "":
		condition.False(list, ready, api.ReasonNotManaged, fmt.Sprintf("%s exists and was not created by Causeway: delete it, or label it %s=%s to hand it over", o.foreign, api.LabelManagedBy, api.ManagedBy), i.Generation)
	case o.refused != "":
		condition.False(list, ready, api.ReasonWriteRefused, "the API server refuses an object that the import needs; raise the quota, change the rule, or supply a required label with the chart's tenantLabels, and it is created within 10 s: "+o.refused, i.Generation)
	case o.forbidden:
		condition.False(list, ready, api.ReasonResidencyForbids, "residency rules forbid this cluster to call any cluster that exports the service: see the policies of the namespace and the annotations of the exports", i.Generation)
	case o.direct && !o.idle:
		condition.True(list, ready, string(mcs.ServiceImportReasonReady), "clients reach the pods at their own addresses (podNetwork: Flat)", i.Generation)
	case !o.direct && notCarried == len(m.ports):
		condition.False(list, ready, api.ReasonUnsupportedProtocol, "the service lists no port that gateways carry: add a TCP port to the exported Service, or see the condition ProtocolsSupported", i.Generation)
	case o.noFamily:
		condition.False(list, ready, string(mcs.ServiceImportReasonIPFamilyNotSupported), "no gateway's pod has an address of the IP family of the import's cluster IP: give the gateways one", i.Generation)
	case o.exhausted:
		condition.False(list, ready, api.ReasonEgressPortsExhausted, fmt.Sprintf("%v: export fewer service ports to this cluster's namespaces; imports that have their ports are not touched", errExhausted), i.Generation)
	case len(o.failed) > 0:
		condition.False(list, ready, api.ReasonEgressPortUnavailable, "free the port there, or delete the annotation "+api.AnnotationEgressPorts+" to get another: "+strings.Join(o.failed, "; "), i.Generation)
	case o.idle:
		condition.False(list, ready, string(mcs.ServiceImportReasonPending), "no exporting cluster lists a pod that can be reached: look at the exported Service's endpoints, the conditions of its export, and the version of the operator there", i.Generation)
	case o.endpoints == 0 && m.headless:
		condition.False(list, ready, string(mcs.ServiceImportReasonPending), "waits for a gateway of this cluster that routes to pods: none is connected to the operator, or they need an upgrade", i.Generation)
	case o.endpoints == 0 || !m.headless && o.udpEndpoints == 0 && len(m.egress(federation.TCP)) == 0:
		condition.False(list, ready, string(mcs.ServiceImportReasonPending), "waits for a gateway of this cluster to connect to the operator", i.Generation)
	case !o.away.IsZero():
		condition.False(list, ready, string(mcs.ServiceImportReasonPending), "no gateway of this cluster has taken new clients since "+o.away.UTC().Format(time.RFC3339)+": look at its gateways", i.Generation)
	case o.unpublished:
		condition.False(list, ready, string(mcs.ServiceImportReasonPending), "waits a few seconds for kube-proxy to learn the addresses of the pods", i.Generation)
	case o.unserved && boundservice.NoGateway(i):
		// A new leader waits for the gateways in the slices. Bound Services must not return to them meanwhile.
		meta.FindStatusCondition(*list, ready).ObservedGeneration = i.Generation
	default:
		condition.True(list, ready, string(mcs.ServiceImportReasonReady), "clients reach it through this cluster's gateways", i.Generation)
	}
}

// failedPorts tells which gateways could not open a port of a service.
func failedPorts(view *reconcile.View, name federation.ServiceName) []string {
	var out []string
	for _, g := range view.Gateways {
		for port, reason := range g.FailedPorts {
			if port.Service == name && g.Connected {
				out = append(out, fmt.Sprintf("gateway %s, port %s: %s", g.Instance, port.PortText(), reason))
			}
		}
	}
	slices.Sort(out)
	return out
}
