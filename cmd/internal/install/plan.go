package install

import (
	"fmt"
	"strings"
	"time"

	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

// Plan is an installation or an upgrade that has passed its checks.
type Plan struct {
	// Federation, Cluster and Region are what the cluster will be known by.
	Federation, Cluster, Region string
	// Images names the images of operator and gateway.
	Images string
	// From is the version that is installed; empty if none is.
	From string
	// Takes is the time that the values allow the gateways to get ready, with a margin for all else.
	Takes time.Duration
	// Apply sets these: whether the cluster's DNS has the rule for clusterset.local, and whether it has yet to load it.
	ForwardsDNS, DNSLoading bool

	values   release.Values // as they are stored in the release
	all      release.Values // with the chart's defaults
	manifest string
	// namespace is nil if the user has created it.
	namespace *corev1apply.NamespaceApplyConfiguration
	// token is nil unless one is yet to be redeemed.
	token *corev1apply.SecretApplyConfiguration
	dns   DNSMode
	// keep says why a refusal of the token must not remove the installation; empty if it may.
	keep string
	// keepCRDs leaves the installed CRDs as they are.
	keepCRDs bool
	// byFlux is set if Flux has applied the chart as planned, and with it the CRDs.
	byFlux bool
	// backup is nil unless a founder is restored.
	backup *backup.Backup
}

// YAML returns the objects that the plan applies, in an order that works.
func (p *Plan) YAML() (string, error) {
	var own []any
	if p.namespace != nil {
		own = append(own, p.namespace)
	}
	if p.token != nil {
		own = append(own, p.token)
	}
	var out strings.Builder
	for _, object := range own {
		text, err := yaml.Marshal(object)
		if err != nil {
			return "", fmt.Errorf("writing YAML: %w", err)
		}
		out.WriteString("---\n" + string(text))
	}
	return out.String() + p.manifest, nil
}

// Repository is the prefix of the images.
func (p *Plan) Repository() string { return p.all.Text("image.repository") }

// Founds reports whether the plan's objects would found a federation in any empty cluster.
func (p *Plan) Founds() bool {
	return p.all.Bool("store.enabled") && !p.all.Bool("store.join") &&
		p.values.Get("federation.members") == nil && p.values.Get("federation.reference") == nil && p.values.Get(release.RecordedReference) == nil
}

// HasToken reports whether YAML includes a token.
func (p *Plan) HasToken() bool { return p.token != nil }

// firstValues are what init and join set in a new installation, unless given says otherwise.
func firstValues(given release.Values, nodes topology) release.Values {
	values := release.Values{}
	values.Set("issuer.create", given.Text("issuerRef.name") == "")
	values.Set("cluster.zone", nodes.zone())
	return values
}
