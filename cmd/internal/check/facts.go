package check

import (
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/platform"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Fact is a value, or why it could not be read. An object that does not exist is a nil Value, not an error.
type Fact[T any] struct {
	Value T
	Err   error
}

// Read makes a Fact of a function's results.
func Read[T any](value T, err error) Fact[T] { return Fact[T]{Value: value, Err: err} }

// Facts is what was read from one cluster.
type Facts struct {
	// Pre asks for the checks before an installation.
	Pre bool
	// Namespace is Causeway's.
	Namespace string
	// ClientVersion is that of causewayctl.
	ClientVersion string
	// Kubernetes is the API server's version.
	Kubernetes string
	// Now is the API server's time, and ClockAhead how far that is ahead of this machine's.
	Now        time.Time
	ClockAhead time.Duration

	Kinds       Fact[kinds.Absent]
	CertManager Fact[bool]
	Federations Fact[[]api.MeshFederation]
	// CertManagerStopped is preflight.CertManagerStopped.
	CertManagerStopped Fact[string]
	// Issuers has the one that the MeshFederation names, if it exists. With Pre it has all that it could name.
	Issuers Fact[[]Issuer]
	// InUse are the leading operator's certificates or, if it cannot say, those in the Secrets.
	InUse Fact[explain.Certificates]
	// DNS is empty if Causeway's DNS servers are not installed.
	DNS Fact[[]clusterdns.Finding]
	// DNSShutdown is clusterdns.CheckShutdown; zero if it was not asked.
	DNSShutdown clusterdns.Finding
	// Rivals are the other implementations of multi-cluster Services that could be seen.
	Rivals []platform.Rival

	// Denied are the permissions for installing that the user lacks. Only with Pre.
	Denied Fact[[]string]

	// The rest is not read with Pre.
	Lease               Fact[*coordinationv1.Lease]
	Operators, Gateways Fact[[]Pod]
	// Certificates are cert-manager's objects for the operators and the gateways, by name.
	Certificates map[string]Fact[*certmanager.Certificate]
	// Root is this cluster's own.
	Root Fact[Root]
	// Leader is the pod that the Lease names. Status and Skew are its answers.
	Leader string
	Status Fact[explain.Status]
	// Skew is how far each peer's clock is ahead of the leader's.
	Skew Fact[map[string]time.Duration]
	// DNSQuery is the leader's query through the cluster's DNS. It has no reason if the leader sends none.
	DNSQuery Fact[explain.DNS]
	// Bindings are the Services that are bound to imports.
	Bindings Fact[[]Binding]
	// Direct are the derived Services of fenced imports that have boundservice.AnnotationDirect. They are read with Bindings.
	Direct []*corev1.Service
	// NearMisses are the annotations and labels that look like Causeway's, and have no effect.
	NearMisses Fact[[]NearMiss]
	// SharedPods are the exports that have a pod in common.
	SharedPods Fact[SharedPods]
	// Policies are this cluster's RoutingPolicies.
	Policies Fact[[]api.RoutingPolicy]
	// Autoscalers are those in Causeway's namespace. They are read only while a gateway is short of CPU.
	Autoscalers Fact[[]autoscalingv2.HorizontalPodAutoscaler]
	// Service is nil unless one is to be checked.
	Service *Service
}

// Federation returns the MeshFederation that is in force, or nil.
func (f *Facts) Federation() *api.MeshFederation {
	for i := range f.Federations.Value {
		one := &f.Federations.Value[i]
		if ready := conditionOf(one, api.ConditionReady); ready == nil || ready.Reason != api.ReasonAlreadyFederated {
			return one
		}
	}
	return nil
}

// Issuer is an Issuer or a ClusterIssuer of cert-manager.
type Issuer struct {
	Kind, Name string
	Ready      bool
	// Message is that of its Ready condition.
	Message string
}

// Pod is an operator or a gateway.
type Pod struct {
	Name, Node string
	Ready      bool
	// Problem says why it is not ready.
	Problem string
	// OutOfMemory is set if the pod was lately killed for its memory. It is the limit, or "none".
	OutOfMemory string
	// Version and Paths are read only from a ready pod; Paths only from a gateway.
	Version Fact[string]
	Paths   Fact[[]Path]
}

// Path is a gateway's view of one peer gateway, as its route /tunnels has it.
type Path struct {
	Cluster, Address string
	// Via is the cluster that relays it; empty is none.
	Via   string
	State table.PathState
	// Cause says why it is down. Trust is the last certificate error.
	Cause, Trust string
}

// Service is what a cluster has of one imported service.
type Service struct {
	Name      federation.ServiceName
	Namespace Fact[*corev1.Namespace]
	Export    Fact[*mcs.ServiceExport]
	Import    Fact[*mcs.ServiceImport]
	// Absent says why there is no import, if that is known.
	Absent explain.Import
	// Slices are the import's: they name the gateways, or the pods of a headless service.
	Slices Fact[[]discoveryv1.EndpointSlice]
	// Members are nil unless this cluster exports a headless Service with a selector.
	Members Fact[*Members]
}

// Members are a headless Service and some of its pods.
type Members struct {
	Service corev1.ServiceSpec
	Pods    []corev1.Pod
}
