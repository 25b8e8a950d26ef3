package release

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	helm "helm.sh/helm/v4/pkg/release/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsv1 "k8s.io/client-go/kubernetes/typed/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/federation/version"
)

const (
	// Flux's helm-controller puts these labels on every object of a release. They name its HelmRelease.
	labelFluxName      = "helm.toolkit.fluxcd.io/name"
	labelFluxNamespace = "helm.toolkit.fluxcd.io/namespace"
	// annotationRelease is Helm's name of an object's release.
	annotationRelease = "meta.helm.sh/release-name"
	// operatorName is the Deployment that every release has.
	operatorName = "causeway-operator"
)

// helmRelease is the object by which Flux owns the release.
type helmRelease struct {
	namespace, name string
	// release is the name of its Helm release, which need not be Name.
	release string
}

func (h *helmRelease) String() string {
	return fmt.Sprintf("the HelmRelease %s/%s", h.namespace, h.name)
}

// owner returns nil unless Flux owns the installation. It goes by labels, because the HelmRelease
// may be in another cluster.
func (c *Client) owner(ctx context.Context) (*helmRelease, error) {
	apps, err := appsv1.NewForConfig(c.config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	d, err := apps.Deployments(Namespace).Get(ctx, operatorName, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err), err == nil && d.Labels[labelFluxName] == "":
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading the Deployment %s: %w", operatorName, err)
	}
	return &helmRelease{
		namespace: cmp.Or(d.Labels[labelFluxNamespace], Namespace), name: d.Labels[labelFluxName], release: cmp.Or(d.Annotations[annotationRelease], Name),
	}, nil
}

// appliedBy returns the release as Flux has last applied it, whatever the outcome: Flux waits for pods
// that become ready only once the command has gone on. By default Flux stores it beside the HelmRelease.
func (c *Client) appliedBy(owner *helmRelease) (Release, error) {
	for _, namespace := range slices.Compact([]string{owner.namespace, Namespace}) {
		cfg, err := c.helm(namespace)
		if err != nil {
			return Release{}, err
		}
		all, err := history(cfg, owner.release)
		if errors.Is(err, ErrNotInstalled) {
			continue
		}
		if err != nil {
			return Release{}, fmt.Errorf("%s of Flux owns this installation: %w", owner, err)
		}
		r := newRelease(all[0], all[0])
		r.owner = owner
		return r, nil
	}
	return Release{}, fmt.Errorf("%s of Flux owns this installation, and its Helm release %s is neither in its namespace nor in %s: "+
		"make the change in Git, as docs/reference/gitops.md describes", owner, owner.release, Namespace)
}

// OwnedByFlux reports whether a HelmRelease owns the release. The Client then never writes it.
func (r Release) OwnedByFlux() bool { return r.owner != nil }

// CheckChange returns an error if Flux owns the release, and it lacks this version or one of these values.
// The error says what to put into the HelmRelease. It has no value but those that differ, because Flux may
// have taken the others from Secrets.
func (r Release) CheckChange(appVersion string, values Values) error {
	if r.owner == nil {
		return nil
	}
	var steps []string
	if appVersion != r.Version {
		steps = append(steps, fmt.Sprintf("Give it the chart of version %s, whose appVersion is %s; it has %s.\n", version.Semantic(appVersion), appVersion, r.Version))
	}
	if lacking := differing(r.effective, values); len(lacking) > 0 {
		hideHeaders(lacking)
		text, err := yaml.Marshal(map[string]any{"spec": map[string]any{"values": lacking}})
		if err != nil {
			return fmt.Errorf("writing the values as YAML: %w", err)
		}
		steps = append(steps, "Merge these values into it:\n\n"+string(text)+"\n")
	}
	if len(steps) == 0 {
		return nil
	}
	return fmt.Errorf("%s of Flux owns this installation, and would undo the change. Edit it in Git.\n%sWhen Flux has applied that, run the same command again",
		r.owner, strings.Join(steps, ""))
}

// CheckRemoval returns an error if Flux owns the release.
func (r Release) CheckRemoval() error {
	if r.owner == nil {
		return nil
	}
	return fmt.Errorf("%s of Flux owns this installation, and would install it again. Remove it from Git.\n"+
		"When Flux has uninstalled it, run the same command again to delete the keys and data that are left", r.owner)
}

// effectiveValues are a revision's values over the defaults of its chart.
func effectiveValues(r *helm.Release) Values { return Values{}.With(r.Chart.Values).With(r.Config) }

// differing returns those of want that have lacks. It compares JSON, because --set and a stored release
// have different types for a number.
func differing(have, want Values) Values {
	out := Values{}
	for key, value := range want {
		if below := table(value); below != nil {
			if lacking := differing(table(have[key]), below); len(lacking) > 0 {
				out[key] = map[string]any(lacking)
			}
			continue
		}
		was, _ := json.Marshal(have[key]) // both were decoded from YAML or JSON
		if now, _ := json.Marshal(value); string(now) != string(was) {
			out[key] = value
		}
	}
	return out
}

// hideHeaders replaces the only chart values that can be credentials.
func hideHeaders(v Values) {
	env := table(v.Get("tracing.env"))
	for name, value := range env {
		if strings.HasSuffix(name, "_HEADERS") && value != nil {
			env[name] = "(not shown: keep it out of Git, with tracing.headersSecretName or valuesFrom)"
		}
	}
}
