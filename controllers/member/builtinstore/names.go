package builtinstore

// The objects of the built-in store, all in Causeway's namespace.
const (
	// Name is that of the StatefulSet, its Service, and the chart's ConfigMap, which holds a Config.
	Name = "causeway-store"
	// Pod runs the cluster's member.
	Pod = Name + "-0"
	// Claim holds the member's data.
	Claim = "data-" + Pod

	// SecretCA is an author's CA with its key: the store's own in the founder, and an intermediate in the others.
	SecretCA = Name + "-ca"
	// SecretRoot is the root user's certificate. Each author has its own.
	SecretRoot = Name + "-root"
	// SecretServer is the member's certificate, for clients and for peers.
	SecretServer = Name + "-server"
	// SecretClient is the operator's certificate for the store.
	SecretClient = Name

	// ConfigMapStatus holds a Status, in every cluster.
	ConfigMapStatus = Name + "-status"
	// ConfigMapMember holds the variables with which a member joins the others.
	ConfigMapMember = Name + "-member"
	// ConfigMapEnrolments is the founder's copy of the certificates that were issued, and of the revoked keys.
	ConfigMapEnrolments = Name + "-enrolments"
)

// Label marks the claim, Secrets and ConfigMaps that the chart and this package make for the store.
const Label = "federation.causeway.dev/built-in-store"

// The keys of a TLS Secret.
const keyCA, keyCert, keyKey = "ca.crt", "tls.crt", "tls.key"
