package backup

import (
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// format is raised when an earlier release would misread a backup.
const format = 1

// Backup is a founder at one moment. It has private keys.
type Backup struct {
	Format int       `json:"format"`
	Taken  time.Time `json:"taken"`
	// Version is that of the installed release.
	Version    string `json:"version"`
	Federation string `json:"federation"`
	// Founder is how other clusters reached and verified the cluster.
	Founder jointoken.Inviter `json:"founder"`
	// Members are the federation's other clusters, and Voters those that ran a voting member of the store.
	Members []federation.ClusterName `json:"members,omitempty"`
	Voters  []federation.ClusterName `json:"voters,omitempty"`
	// Values are those of the chart, with the cluster's instance ID.
	Values release.Values `json:"values"`
	// SavedCopy is the operator's copy of the policy store, which was current at Proven. It has the admissions.
	SavedCopy []byte    `json:"savedCopy"`
	Proven    time.Time `json:"proven"`
	// State are the Secrets and ConfigMaps of Causeway's namespace.
	State []*unstructured.Unstructured `json:"state"`
	// Objects are those of the cluster's users, after their namespaces.
	Objects []*unstructured.Unstructured `json:"objects,omitempty"`
}
