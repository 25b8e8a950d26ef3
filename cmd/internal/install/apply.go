package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

// Apply carries out a plan, and waits until the cluster is Ready or ctx ends. The error then
// says what is not ready, and why.
func (c *Cluster) Apply(ctx context.Context, p *Plan) error {
	if p.namespace != nil {
		if err := c.kube.Apply(ctx, p.namespace, fieldOwner, client.ForceOwnership); err != nil {
			return fmt.Errorf("creating the namespace %s: %w", namespace, err)
		}
	}
	if !p.keepCRDs && !p.byFlux {
		if err := applyCRDs(ctx, c, p.all.Bool("hooks.upgradeMCS")); err != nil {
			return err
		}
		c.say("applied the CRDs")
	}
	if p.token != nil {
		if err := c.kube.Apply(ctx, p.token, fieldOwner, client.ForceOwnership); err != nil {
			return fmt.Errorf("storing the token: %w", err)
		}
	}
	if err := putBackup(ctx, c, p); err != nil {
		return err
	}
	if err := c.release.Apply(ctx, p.values); err != nil {
		return err
	}
	if p.byFlux {
		c.say("Flux has applied the chart, with the images %s", p.Images)
	} else {
		c.say("applied the chart, with the images %s", p.Images)
	}
	if p.token != nil {
		if err := awaitAdmission(ctx, c, p.keep); err != nil {
			return err
		}
	}
	restarted, err := forwardDNS(ctx, c, p)
	if err != nil {
		return err
	}
	ready := func(ctx context.Context) ([]part, error) {
		remount(ctx, c)
		parts, f, err := c.look(ctx)
		dns, dnsErr := lookAtDNS(ctx, c, restarted)
		if f != nil || p.all.Bool("meshFederation.create") {
			parts = append(parts, withRestore(ctx, c, p, federationPart(f)))
		}
		return append(parts, dns...), errors.Join(err, dnsErr)
	}
	if err := c.await(ctx, ready); err != nil {
		return err
	}
	// The new pods may have preempted cert-manager after it has issued their certificates.
	if why := c.certManagerStopped(ctx); why != "" {
		c.say("warning: calls will fail when this cluster's certificates expire, because cert-manager does not run: %s", why)
	}
	f, err := c.federation(ctx)
	if err != nil {
		return err
	}
	note, err := c.release.RecordReference(ctx, f)
	if note == "" {
		return err
	}
	c.say("%s", note)
	return c.await(ctx, ready)
}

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
