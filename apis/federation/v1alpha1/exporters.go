package v1alpha1

// NamespaceExporters binds a namespace to the clusters that may export from it.
type NamespaceExporters struct {
	// namespace is a namespace's name, or "*" for every namespace that has no entry in this list.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self == '*' || self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="namespace must be a namespace's name, or * for all others"
	Namespace string `json:"namespace"`

	// clusters are the only clusters whose exports from the namespace count. Each must be a
	// member, be admitted, or have an entry in authority.locations.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Clusters []ClusterName `json:"clusters"`
}

// ConditionExportersAccepted says whether spec.exporters of a MeshFederation is in force. It exists only
// while that field is set or being withdrawn, and Ready does not depend on it.
// True: Accepted. False: UnknownCluster, Forbidden, InvalidSpec, StoreUnreachable,
// NotWithdrawn. Unknown: Pending.
const ConditionExportersAccepted = "ExportersAccepted"

const (
	// ReasonExporterNotAllowed is a reason of a ServiceExport's Ready: an author has bound its namespace to
	// other clusters.
	ReasonExporterNotAllowed = "ExporterNotAllowed"
)
