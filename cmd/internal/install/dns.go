package install

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
)

// DNSMode says how the cluster's DNS is made to forward clusterset.local.
type DNSMode string

// The modes.
const (
	// DNSRestart adds the rule, and restarts CoreDNS if another replica can answer meanwhile.
	DNSRestart DNSMode = "restart"
	// DNSReload adds the rule, which the cluster's DNS loads in its own time.
	DNSReload DNSMode = "reload"
	// DNSSkip leaves the cluster's DNS alone.
	DNSSkip DNSMode = "skip"
)

func (m DNSMode) validate() error {
	if m != DNSRestart && m != DNSReload && m != DNSSkip {
		return fmt.Errorf("--dns %q: want %s, %s or %s", m, DNSRestart, DNSReload, DNSSkip)
	}
	return nil
}

// forwardDNS returns the name of the Deployment in kube-system that it has restarted, if any.
func forwardDNS(ctx context.Context, c *Cluster, p *Plan) (restarted string, err error) {
	if p.dns == DNSSkip || !p.all.Bool("dns.enabled") {
		return "", nil
	}
	var plan clusterdns.Plan
	err = retry.RetryOnConflict(retry.DefaultRetry, func() (err error) {
		if plan, err = clusterdns.PlanInstall(ctx, c.kube, namespace); err != nil {
			return err
		}
		for _, change := range plan.Changes {
			if err := change.Apply(ctx, c.kube); err != nil {
				return err
			}
			c.say("added a rule for %s to %s", clusterdns.Zone, change)
		}
		return nil
	})
	if err == nil && p.dns == DNSRestart && plan.CoreDNS != "" {
		restarted, err = restartDNS(ctx, c, plan.CoreDNS)
	}
	if err != nil {
		return "", fmt.Errorf("forwarding %s: %w", clusterdns.Zone, err)
	}
	p.ForwardsDNS, p.DNSLoading = true, len(plan.Changes) > 0 && restarted == ""
	if restarted != "" {
		plan.Notes = plan.Notes[1:] // how to restart it
	}
	for _, note := range plan.Notes {
		c.say("%s", note)
	}
	return restarted, nil
}

// restartDNS does what `kubectl rollout restart` does, unless that could interrupt name lookups.
func restartDNS(ctx context.Context, c *Cluster, name string) (restarted string, err error) {
	var d appsv1.Deployment
	if err := c.kube.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: name}, &d); err != nil {
		return "", err
	}
	if d.Status.ReadyReplicas < 2 || d.Spec.Paused || d.Spec.Strategy.Type != appsv1.RollingUpdateDeploymentStrategyType {
		return "", nil
	}
	patch := client.MergeFrom(d.DeepCopy())
	metav1.SetMetaDataAnnotation(&d.Spec.Template.ObjectMeta, "kubectl.kubernetes.io/restartedAt", time.Now().Format(time.RFC3339))
	if err := c.kube.Patch(ctx, &d, patch); err != nil {
		return "", fmt.Errorf("restarting %s: %w", name, err)
	}
	c.say("began a rolling restart of %s/%s, so that it loads the rule now", d.Namespace, name)
	return name, nil
}

func lookAtDNS(ctx context.Context, c *Cluster, restarted string) ([]part, error) {
	if restarted == "" {
		return nil, nil
	}
	var d appsv1.Deployment
	if err := c.kube.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: restarted}, &d); err != nil {
		return nil, err
	}
	return []part{deploymentPart(&d)}, nil
}
