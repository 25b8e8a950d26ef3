package install

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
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
		if err := c.applyCRDs(ctx, p.all.Bool("hooks.upgradeMCS")); err != nil {
			return err
		}
		c.say("applied the CRDs")
	}
	if p.token != nil {
		if err := c.kube.Apply(ctx, p.token, fieldOwner, client.ForceOwnership); err != nil {
			return fmt.Errorf("storing the token: %w", err)
		}
	}
	if err := c.putBackup(ctx, p); err != nil {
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
		if err := c.awaitAdmission(ctx, p.keep); err != nil {
			return err
		}
	}
	restarted, err := c.forwardDNS(ctx, p)
	if err != nil {
		return err
	}
	ready := func(ctx context.Context) ([]part, error) {
		c.remount(ctx)
		parts, f, err := c.look(ctx)
		dns, dnsErr := c.lookAtDNS(ctx, restarted)
		if f != nil || p.all.Bool("meshFederation.create") {
			parts = append(parts, c.withRestore(ctx, p, federationPart(f)))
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
