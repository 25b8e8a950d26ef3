package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
)

// refusedAccess finds the AccessPolicies whose refused spec will apply in the place of other rules.
func refusedAccess(ctx context.Context, c *cluster) (out Changes, err error) {
	var policies api.AccessPolicyList
	if err := c.kube.List(ctx, &policies); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing AccessPolicies: %w", err)
	}
	for i := range policies.Items {
		p := &policies.Items[i]
		refused := refusal(p, p.Status.Conditions, api.ConditionAccepted)
		if refused == nil {
			continue
		}
		change, oversized := Change{Object: "AccessPolicy " + client.ObjectKeyFromObject(p).String()}, refused.Reason == api.ReasonTooManyRules
		switch {
		case p.Status.Accepted != nil:
			change.Effect = fmt.Sprintf("it is refused (%s), but will apply in the place of generation %d.", refused.Reason, p.Status.AcceptedGeneration)
			if change.Remedy, change.Manifest, err = keepAccepted(c, p, oversized); err != nil {
				return nil, err
			}
		case oversized && p.Spec.Mode != api.AccessAudit:
			change.Effect = "it has too many rules and allows nobody, but the rules that fit will allow their callers."
			change.Remedy = "delete the rules that must not apply, until the policy is accepted."
		default: // it applies as written already
			continue
		}
		out = append(out, change)
	}
	return out, nil
}

// keepAccepted returns a policy to its accepted spec. The refused spec governs the services that only it selects, so those
// get a second policy. That one comes first, or they would be open for a moment.
func keepAccepted(c *cluster, p *api.AccessPolicy, oversized bool) (remedy, keep string, err error) {
	kind, added := api.GroupVersion.WithKind("AccessPolicy"), p.Spec
	keep, err = manifest(kind, p, p.Status.Accepted)
	switch added.Services = addedServices(c, p); {
	case err != nil || len(added.Services) == 0:
		return "apply this manifest, which has the version in force.", keep, err
	case oversized:
		return "write an AccessPolicy for " + strings.Join(added.Services, ", ") + ", which only the refused spec selects. Then apply this manifest, which has the version in force.", keep, nil
	}
	second, err := manifest(kind, &metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name + "-added"}, added)
	return "apply these manifests. The first is for the services that only the refused spec selects, and the second has the version in force.", second + "---\n" + keep, err
}

// addedServices are those that a policy's spec selects, and its accepted spec does not.
func addedServices(c *cluster, p *api.AccessPolicy) []string {
	accepted, names := p.Status.Accepted.Services, slices.Clone(p.Spec.Services)
	if len(names) == 0 {
		for i := range c.exports {
			if c.exports[i].Namespace == p.Namespace {
				names = append(names, c.exports[i].Name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return len(accepted) == 0 || slices.Contains(accepted, name) })
}

// isolatedExports finds the exports that a NetworkPolicy closes, and that will open or will close other exports.
func isolatedExports(ctx context.Context, c *cluster) (out Changes, err error) {
	for i := range c.exports {
		export := &c.exports[i]
		enforced := meta.FindStatusCondition(export.Status.Conditions, api.ConditionAccessEnforced)
		if enforced == nil || !slices.Contains(strings.Split(enforced.Reason, ","), api.ReasonPodsIsolated) {
			continue
		}
		key := client.ObjectKeyFromObject(export)
		stays, err := staysIsolated(ctx, c.kube, export)
		if err != nil {
			return nil, fmt.Errorf("comparing NetworkPolicies with the ServiceExport %s: %w", key, err)
		}
		change := Change{Object: "ServiceExport " + key.String()}
		switch open := openAndYounger(c, federation.ServiceName{Namespace: key.Namespace, Name: key.Name}); {
		case !stays && !c.defaultDeny:
			change.Effect = "it refuses all calls, and will open, because its NetworkPolicies admit everybody on the Service's ports."
			change.Remedy = "if not everybody may call it, name the callers in an AccessPolicy in this cluster."
		case stays && len(open) > 0:
			change.Effect = "a NetworkPolicy closes it, and will also close the service's younger exports in " + strings.Join(open, ", ") + "."
			// A manifest in the list may be applied to this cluster, where it would open the isolated pods.
			change.Remedy = fmt.Sprintf("name the callers in an AccessPolicy in any exporting cluster. To leave those exports open to everybody, "+
				"give %s one with `spec: {services: [%s], allow: [{clusters: [\"*\"]}]}`.", open[0], key.Name)
		default:
			continue
		}
		out = append(out, change)
	}
	return out, nil
}

// staysIsolated looks at an isolated export as the operator will.
func staysIsolated(ctx context.Context, kube client.Reader, export *mcs.ServiceExport) (bool, error) {
	behind, name, err := readBackends(ctx, kube, export)
	if err != nil || name == "" {
		return true, err
	}
	var source corev1.Service
	if err := kube.Get(ctx, client.ObjectKey{Namespace: export.Namespace, Name: name}, &source); err != nil {
		return true, client.IgnoreNotFound(err)
	}
	found, err := isolation.Find(ctx, kube, kube, &source, behind.Slices)
	return len(found.Policies) > 0 || found.Uncertain, err
}

// openAndYounger names the other exporters of a service that have no rules for it. It names none unless this cluster has the
// oldest export, which alone shares its isolation, or if an AccessPolicy in any exporting cluster names the callers.
func openAndYounger(c *cluster, service federation.ServiceName) (names []string) {
	all := c.saved.Exports[service]
	if len(all) == 0 || all[0].Cluster != c.name || slices.ContainsFunc(all, func(e federation.Export) bool { return e.Audience.SharesRules() }) {
		return nil
	}
	for _, e := range all[1:] {
		if a := e.Audience; a == nil || !a.Restricted && len(a.RulesOf) == 0 {
			names = append(names, string(e.Cluster))
		}
	}
	return names
}
