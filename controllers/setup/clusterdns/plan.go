package clusterdns

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Plan is what an installation or a removal would do. Making one writes nothing.
type Plan struct {
	// Changes is empty if the cluster is as it should be.
	Changes []Change
	// Notes say what the user should know once the changes are applied.
	Notes []string
	// CoreDNS names the Deployment in kube-system that loads the changes of PlanInstall at once if
	// it is restarted; the first note then says so. It is empty without changes, and for kube-dns.
	CoreDNS string
}

// PlanInstall plans the forwarding of Zone to the Service in Causeway's namespace.
func PlanInstall(ctx context.Context, kube client.Reader, namespace string) (Plan, error) {
	service, err := serviceAddress(ctx, kube, namespace)
	if err != nil {
		return Plan{}, err
	}
	if !service.IsValid() {
		return Plan{}, errNoService(namespace)
	}
	dns, err := detect(ctx, kube)
	if err != nil {
		return Plan{}, err
	}
	own, err := dns.find(service)
	if err != nil {
		return Plan{}, err
	}
	change, err := needed(dns, own, service)
	if err != nil {
		return Plan{}, err
	}
	var plan Plan
	core, isCore := dns.(coreDNS)
	switch {
	case change != nil:
		plan = Plan{Changes: []Change{*change}, Notes: []string{dns.loading()}}
		if isCore {
			plan.CoreDNS = core.deployment.Name
		}
	case own.overUDP:
		own.outdated = false // its ConfigMap cannot be edited
		plan.Notes = []string{own.udpNote()}
	}
	if isCore {
		plan.Notes = append(plan.Notes, eksNotes(ctx, kube, core, service)...)
	}
	if f, found := checkNodeLocal(ctx, kube); found && !f.OK {
		plan.Notes = append(plan.Notes, f.Message)
	}
	return plan, nil
}

// needed returns the change that makes own, which may be nil, the rule for service; nil if it is that already.
func needed(dns provider, own *entry, service netip.Addr) (*Change, error) {
	works := own != nil && service.IsValid() && own.target == service
	if works && !own.outdated {
		return nil, nil
	}
	change, err := dns.forward(cmp.Or(service, netip.IPv4Unspecified()))
	switch {
	case err == nil:
		return &change, nil
	case works: // a rule that cannot be updated is no reason to fail
		return nil, nil
	}
	return nil, err
}

// CheckWritable returns the error that PlanInstall would return for the configuration of the cluster's DNS, and
// has the API server judge the edit in a dry run. It does not need the Service to exist.
func CheckWritable(ctx context.Context, kube client.Client, namespace string) error {
	change, err := trialChange(ctx, kube, namespace)
	if change == nil {
		return err
	}
	if err := change.Apply(ctx, client.NewDryRunClient(kube)); !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return nil
}

// trialChange is the change of PlanInstall, with a placeholder for the address of a Service that does not exist yet.
func trialChange(ctx context.Context, kube client.Reader, namespace string) (*Change, error) {
	service, err := serviceAddress(ctx, kube, namespace)
	if err != nil {
		return nil, err
	}
	dns, err := detect(ctx, kube)
	if err != nil {
		return nil, err
	}
	own, err := dns.find(service)
	if err != nil {
		return nil, err
	}
	return needed(dns, own, service)
}

// PlanRemove plans the removal of our entry from every ConfigMap that PlanInstall may have
// chosen. It reads nothing else of kube-system, and does not need the Service to exist.
func PlanRemove(ctx context.Context, kube client.Reader, namespace string) (Plan, error) {
	service, err := serviceAddress(ctx, kube, namespace)
	if err != nil {
		return Plan{}, err
	}
	var plan Plan
	for _, from := range []struct {
		name   string
		remove func(*corev1.ConfigMap, netip.Addr) (*Change, error)
	}{{coreDNSName, removeBlock}, {customName, removeBlock}, {kubeDNSName, removeStubDomain}} {
		cm, err := configMap(ctx, kube, from.name)
		if err != nil {
			return Plan{}, err
		}
		change, err := from.remove(cm, service)
		if err != nil {
			return Plan{}, err
		}
		if change != nil {
			plan.Changes = append(plan.Changes, *change)
		}
	}
	return plan, nil
}

func errNoService(namespace string) error {
	return fmt.Errorf("there is no Service %s/%s with a cluster IP: install the chart with dns.enabled=true, or apply config/dns", namespace, ServiceName)
}
