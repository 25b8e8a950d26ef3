package check

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/federation/version"
)

func checkPods(j judge, check id, role string, pods Fact[[]Pod]) Result {
	if pods.Err != nil {
		return check.unread(pods.Err)
	}
	if len(pods.Value) == 0 {
		return check.fail("namespace %s has no %s pod", j.Namespace, role).
			fix("Install Causeway (docs/guide/install.md), or set --causeway-namespace. If it is installed, see `kubectl --namespace %s get events`.", j.Namespace)
	}
	var unready []string
	for _, p := range pods.Value {
		if !p.Ready {
			unready = append(unready, p.Name+": "+p.Problem)
		}
	}
	all, report := len(pods.Value), check.warn
	if len(unready) == all {
		report = check.fail
	}
	if i := slices.IndexFunc(pods.Value, func(p Pod) bool { return p.OutOfMemory != "" }); i >= 0 {
		return report("%d of %d are ready; %s was killed for lack of memory, with the limit %s", all-len(unready), all, pods.Value[i].Name, pods.Value[i].OutOfMemory).
			fix("Raise the chart's value %s.resources.limits.memory, for example with `causewayctl upgrade --set`. Without a limit, raise requests.memory.", role)
	}
	if len(unready) == 0 {
		return check.ok("%d of %d are ready", all, all)
	}
	return report("%d of %d are ready; %s", all-len(unready), all, list(unready)).
		fix("See `kubectl --namespace %s describe pods --selector app.kubernetes.io/name=causeway-%s` and their logs.", j.Namespace, role)
}

// leaseSlack allows for the API server's time having whole seconds.
const leaseSlack = 2 * time.Second

// leaseExpired says whether the Lease was read and nobody holds it, by the API server's clock.
func (f *Facts) leaseExpired() bool {
	lease := f.Lease.Value
	if f.Lease.Err != nil {
		return false
	}
	if lease == nil || f.Leader == "" || lease.Spec.RenewTime == nil {
		return true
	}
	return f.Now.Sub(lease.Spec.RenewTime.Time) > time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0))*time.Second+leaseSlack
}

// Leaderless says whether it is known that no operator leads. An operator's own answer counts
// before the Lease, which seems expired if the operator's clock is behind.
func (f *Facts) Leaderless() bool {
	if f.Status.Err == nil {
		return !f.Status.Value.Leading
	}
	return errors.Is(f.Status.Err, ErrNoLeader) || f.leaseExpired()
}

func checkLeader(j judge) Result {
	switch {
	case j.leaderless:
		return leader.fail("no operator leads; gateways keep their last routes, and changes wait").
			fix("Another replica takes over within seconds. If none does, see `kubectl --namespace %s logs --selector app.kubernetes.io/name=causeway-operator`.", j.Namespace)
	case j.Status.Err != nil:
		return leader.unread(j.Status.Err)
	case j.Status.Value.APIServerLost:
		return leader.fail("%s leads, but cannot reach the API server", j.Leader).
			fix("Allow egress from the operators' pods to the API server. If that throttles or forbids their reads, the operator's log has its answer.")
	case j.Status.Value.LeaseLost:
		return leader.fail("%s cannot renew its Lease: the API server delays or refuses writes. It follows endpoints, and all other changes wait", j.Leader).
			fix("Look for an admission webhook that hangs (`kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations`), or a slow etcd.")
	}
	return leader.ok("%s leads and answers", j.Leader)
}

func checkVersions(j judge) Result {
	unread := cmp.Or(j.Operators.Err, j.Gateways.Err)
	running := map[string][]string{}
	for _, p := range slices.Concat(j.Operators.Value, j.Gateways.Value) {
		if unread = cmp.Or(unread, p.Version.Err); p.Ready && p.Version.Err == nil {
			running[p.Version.Value] = append(running[p.Version.Value], p.Name)
		}
	}
	all := slices.Sorted(maps.Keys(running))
	var outdated []string
	for _, v := range all {
		if version.Outdated(v) {
			outdated = append(outdated, running[v]...)
		}
	}
	for _, m := range j.Status.Value.Members {
		if m.Outdated {
			outdated = append(outdated, "cluster "+m.Name)
		}
	}
	switch {
	case len(outdated) > 0:
		return versions.fail("older than release %s, and not supported beside this version: %s", version.Latest().Number, list(outdated)).
			fix("Upgrade them to %s, one release at a time: docs/guide/upgrade.md.", version.Latest().Number)
	case len(all) > 1:
		for i, v := range all {
			all[i] = fmt.Sprintf("%s on %s", v, list(running[v]))
		}
		return versions.warn("this cluster runs %d versions: %s", len(all), strings.Join(all, "; ")).
			fix("Finish the upgrade, operators before gateways: docs/guide/upgrade.md. Only adjacent versions are tested together.")
	case unread != nil:
		return versions.unread(unread)
	case len(all) == 0:
		return versions.skip("no pod is ready to be asked").fix("Repair the pods first.")
	// A causewayctl from `go install` knows its release, but not the commit that follows it.
	case all[0] != j.ClientVersion && !strings.HasPrefix(all[0], j.ClientVersion+" ("):
		return versions.warn("this cluster runs %s, but causewayctl is %s", all[0], j.ClientVersion).fix("Use the causewayctl of the cluster's version, or upgrade the cluster.")
	}
	return versions.ok("operators, gateways and causewayctl are %s", all[0])
}
