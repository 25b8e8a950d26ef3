package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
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

// plan renders the chart with values that are complete.
func (c *Cluster) plan(ctx context.Context, previous *release.Release, values release.Values, dns DNSMode) (*Plan, error) {
	manifest, err := c.release.Render(ctx, values)
	if err != nil {
		return nil, refusal(err)
	}
	all, err := values.WithDefaults()
	if err != nil {
		return nil, err
	}
	p := &Plan{
		Federation: all.Text("federation.name"), Cluster: all.Text("cluster.name"), Region: all.Text("cluster.region"),
		Images: all.Text("image.repository") + "/causeway-{operator,gateway}:" + cmp.Or(all.Text("image.tag"), c.version),
		values: values, all: all, manifest: manifest, dns: dns, Takes: installTime(all),
	}
	if previous != nil {
		if err := refusal(previous.CheckChange(c.version, values)); err != nil {
			return nil, err
		}
		p.From, p.byFlux = previous.Version, previous.OwnedByFlux()
	}
	var have corev1.Namespace
	found, err := c.exists(ctx, client.ObjectKey{Name: namespace}, &have)
	switch {
	case err != nil:
		return nil, err
	case have.DeletionTimestamp != nil:
		return nil, refusal(errors.New("the namespace " + namespace + " is being deleted: run the command again when it is gone"))
	case !found || createdByUs(&have):
		p.namespace = ownNamespace(all, have.Labels[labelPodSecurity])
	}
	return p, nil
}

const labelPodSecurity = "pod-security.kubernetes.io/enforce"

// ownNamespace keeps the Pod Security level that the namespace has, which the user may have changed.
func ownNamespace(all release.Values, level string) *corev1apply.NamespaceApplyConfiguration {
	level = cmp.Or(level, "restricted")
	if all.Text("gateway.expose.type") == "HostPort" {
		level = "privileged" // no stricter level allows a host port
	}
	return corev1apply.Namespace(namespace).
		WithLabels(map[string]string{labelPodSecurity: level}).
		WithAnnotations(map[string]string{annotationCreated: creator})
}

// errRemoving is returned for a release whose removal was interrupted.
var errRemoving = errors.New("an earlier removal of Causeway has not ended: run `causewayctl leave` first")

// continued returns the values of an installation that init or join is run on again. It refuses
// to turn it into another member, or into another version.
func (c *Cluster) continued(previous *release.Release, given release.Values) (release.Values, error) {
	if previous.Removing {
		return nil, errRemoving
	}
	values := previous.Values.With(given)
	if err := sameMember(previous.Values, values); err != nil {
		return nil, err
	}
	if previous.Version != c.version {
		return nil, fmt.Errorf("version %s is installed here, and this program is %s: run `causewayctl upgrade`", previous.Version, c.version)
	}
	return values, nil
}

func sameMember(before, after release.Values) error {
	for _, path := range []string{"federation.name", "cluster.name"} {
		if was := before.Text(path); after.Text(path) != was {
			return fmt.Errorf("this cluster is installed with %s=%s, not %s: check --context, or run `causewayctl leave` first", path, was, after.Text(path))
		}
	}
	return nil
}

// firstValues are what init and join set in a new installation, unless given says otherwise.
func firstValues(given release.Values, nodes topology) release.Values {
	values := release.Values{}
	values.Set("issuer.create", given.Text("issuerRef.name") == "")
	values.Set("cluster.zone", nodes.zone())
	return values
}
