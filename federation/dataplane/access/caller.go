package access

import "github.com/causeway-mesh/causeway/federation"

// Caller is a workload, as its own cluster identifies it. The zero Caller is an unknown one.
// In a Rule, an empty ServiceAccount stands for every service account of the namespace.
type Caller struct {
	Namespace      string
	ServiceAccount string `json:",omitempty"`
}

// The longest names that Kubernetes allows.
const (
	maxNamespace      = 63
	maxServiceAccount = 253
)

// Known says whether the caller has been identified.
func (c Caller) Known() bool { return c.Namespace != "" }

// Valid says whether both names are present, and have only the length and the characters that
// Kubernetes allows. A valid Caller needs no escaping in a header or a log.
func (c Caller) Valid() bool {
	return validName(c.Namespace, maxNamespace) && validName(c.ServiceAccount, maxServiceAccount)
}

func validName(name string, limit int) bool {
	for i := range len(name) {
		if c := name[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '.' {
			return false
		}
	}
	return name != "" && len(name) <= limit
}

// String gives "namespace/serviceAccount", "namespace/*" or "unknown".
func (c Caller) String() string {
	switch {
	case !c.Known():
		return "unknown"
	case c.ServiceAccount == "":
		return c.Namespace + "/*"
	}
	return c.Namespace + "/" + c.ServiceAccount
}

// Source is where a call comes from.
type Source struct {
	Cluster federation.ClusterName
	// Region is the cluster's attested region; empty if it has none.
	Region federation.Region
	Caller Caller
}
