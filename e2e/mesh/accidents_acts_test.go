package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/causeway-mesh/causeway/e2e/internal/accident"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// accidentService is the name of each history's service, and of its AccessPolicy and its fence's policy.
const accidentService = "app"

// skipValidation takes a mistake past admission, as if the federation had changed after the object was accepted.
const skipValidation = `annotations: {federation.causeway.dev/skip-validation: "true"}`

// play performs the acts of a phase. After each one it waits until calls show its effect, unless the crash comes first.
func (p *historyPlayer) play(ctx context.Context, phase accident.Phase) error {
	for _, act := range p.history.Acts[phase] {
		if len(p.record.Broken()) > 0 {
			break
		}
		p.state = p.state.After(act)
		p.record.Begin(act, p.state)
		if err := p.perform(ctx, act); err != nil || phase == accident.AtCrash {
			return err
		}
		if err := p.settle(ctx, false); err != nil {
			return err
		}
	}
	return nil
}

// perform returns when the API servers show that the act has happened.
func (p *historyPlayer) perform(ctx context.Context, act accident.Act) error {
	const owner, standby, author = accident.Owner, accident.Standby, accident.Author
	c := act.Cluster
	denied := fmt.Sprintf("residency: {deniedRegions: [%s]}", c)
	switch act.Op {
	case accident.Export:
		return p.export(ctx, c)
	case accident.Unexport:
		return p.serviceExport(c).delete(ctx)
	case accident.DeleteNamespace:
		return p.namespaceIn(c).delete(ctx)
	case accident.CreateNamespace:
		return p.createNamespace(ctx, c)
	case accident.DeleteExportThenPolicy:
		return errors.Join(p.serviceExport(owner).delete(ctx), p.accessPolicy().delete(ctx))
	case accident.DeletePolicyThenExport:
		return p.deletePolicyThenExport(ctx)
	case accident.LosePods:
		return p.deleteFirstPod(ctx, owner)
	case accident.AddClaim:
		return p.rollOutClaim(ctx, c)

	case accident.Refuse, accident.Omit, accident.RefuseWithBadEntry, accident.Admit:
		return p.applyAccess(ctx, act.Op)
	case accident.Isolate:
		return p.object(owner, "/apis/networking.k8s.io/v1", "networkpolicies", accidentService).apply(ctx,
			"{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: "+accidentService+"}, spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}}")
	case accident.Deny:
		return p.applyRouting(ctx, author, "residency", denied)
	case accident.DenyWithUnknownRegion:
		return p.applyRouting(ctx, author, "residency", denied+", regions: [us-east, ap-south]")
	case accident.RemoveResidency:
		return p.applyRouting(ctx, author, "residency", "priority: Normal")
	case accident.DenyByAnnotation:
		return p.serviceExport(owner).merge(ctx, fmt.Sprintf(`{"metadata":{"annotations":{"federation.causeway.dev/denied-regions":%q}}}`, c))
	case accident.RemoveAnnotation:
		return p.serviceExport(owner).merge(ctx, `{"metadata":{"annotations":{"federation.causeway.dev/denied-regions":null}}}`)
	case accident.DenyByLabel:
		return errors.Join(p.serviceExport(owner).merge(ctx, `{"metadata":{"labels":{"data":"personal"}}}`),
			p.applyRoutingSpec(ctx, author, "labelled", "targetSelector: {matchLabels: {data: personal}}, "+denied))
	case accident.EndKeptAccess:
		return p.endKeptRule(ctx, "Access", owner)
	case accident.EndKeptResidency:
		return p.endKeptRule(ctx, "Residency", c)
	case accident.PreferStandby:
		return errors.Join(p.applyRouting(ctx, author, "order", "clusters: [us-west], spill: {ramp: 1s, dwell: 1s}"), p.awaitAnswer(ctx, standby, standby))

	case accident.Fence:
		return errors.Join(p.applyRouting(ctx, author, accidentService, activeCluster(owner, 2)),
			p.routingPolicy(author, accidentService).await(ctx, "the phase Open", func(o *objectStatus) bool { return o != nil && o.Status.Active.Phase == "Open" }))
	case accident.DenyWithStalePromotion:
		return p.applyRouting(ctx, author, accidentService, activeCluster(standby, 1)+", "+denied)
	case accident.PromoteWithoutAuthority:
		return errors.Join(p.applyRouting(ctx, standby, accidentService, activeCluster(standby, 3)),
			p.routingPolicy(standby, accidentService).await(ctx, "the reason Forbidden", func(o *objectStatus) bool { return o != nil && o.reason("Accepted") == "Forbidden" }))
	case accident.PromoteUnchecked:
		return p.applyRouting(ctx, author, accidentService, activeCluster(standby, 3))
	case accident.PromotePastClients:
		return p.promotePastClients(ctx)
	case accident.ReadAfterWrite:
		return p.readAfterWrite(ctx)
	}
	return fmt.Errorf("nothing performs %q", act)
}

func activeCluster(c accident.Cluster, promotion int) string {
	return fmt.Sprintf("active: {cluster: %s, promotion: %d, lease: 5s}", c, promotion)
}

func (p *historyPlayer) cluster(c accident.Cluster) *testbed.Cluster {
	return p.scene.world.Clusters[string(c)]
}

func (p *historyPlayer) namespaceIn(c accident.Cluster) kubeObject {
	return kubeObject{p.cluster(c), "/api/v1/namespaces/" + p.namespace}
}

func (p *historyPlayer) object(c accident.Cluster, group, resource, name string) kubeObject {
	return kubeObject{p.cluster(c), strings.Join([]string{group, "namespaces", p.namespace, resource, name}, "/")}
}

func (p *historyPlayer) serviceExport(c accident.Cluster) kubeObject {
	return p.object(c, "/apis/multicluster.x-k8s.io/v1beta1", "serviceexports", accidentService)
}

func (p *historyPlayer) accessPolicy() kubeObject {
	return p.object(accident.Owner, "/apis/federation.causeway.dev/v1alpha1", "accesspolicies", accidentService)
}

func (p *historyPlayer) routingPolicy(c accident.Cluster, name string) kubeObject {
	return p.object(c, "/apis/federation.causeway.dev/v1alpha1", "routingpolicies", name)
}

func (p *historyPlayer) createNamespace(ctx context.Context, c accident.Cluster) error {
	return p.namespaceIn(c).apply(ctx, "{apiVersion: v1, kind: Namespace, metadata: {name: "+p.namespace+"}}")
}

func (p *historyPlayer) deleteNamespaces(ctx context.Context) (err error) {
	for _, c := range accident.Clusters() {
		if p.state.Namespaces.Has(c) {
			err = errors.Join(err, p.namespaceIn(c).delete(ctx))
		}
	}
	return err
}

// applyAccess admits the clusters that the state does not refuse. Except for Omit, the others get a rule that the test's
// clients do not match: without any rule they lose the import, and their calls never meet a gateway.
func (p *historyPlayer) applyAccess(ctx context.Context, op accident.Op) error {
	var rules []string
	for _, c := range accident.Clusters() {
		if !p.state.Refused.Has(c) {
			rules = append(rules, fmt.Sprintf("{clusters: [%s]}", c))
		} else if op != accident.Omit {
			rules = append(rules, fmt.Sprintf("{clusters: [%s], callers: [{namespace: auditors}]}", c))
		}
	}
	if op == accident.RefuseWithBadEntry {
		rules = append(rules, "{clusters: [ap-south]}")
	}
	if err := p.accessPolicy().apply(ctx, fmt.Sprintf("{apiVersion: federation.causeway.dev/v1alpha1, kind: AccessPolicy, metadata: {name: %[1]s}, spec: {services: [%[1]s], allow: [%[2]s]}}",
		accidentService, strings.Join(rules, ", "))); err != nil {
		return err
	}
	return p.accessPolicy().awaitReported(ctx)
}

func (p *historyPlayer) applyRouting(ctx context.Context, c accident.Cluster, name, fields string) error {
	return p.applyRoutingSpec(ctx, c, name, "targetRefs: [{name: "+accidentService+"}], "+fields)
}

func (p *historyPlayer) applyRoutingSpec(ctx context.Context, c accident.Cluster, name, spec string) error {
	policy := p.routingPolicy(c, name)
	if err := policy.apply(ctx, fmt.Sprintf("{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {name: %s, %s}, spec: {%s}}", name, skipValidation, spec)); err != nil {
		return err
	}
	return policy.awaitReported(ctx)
}

// deletePolicyThenExport lets a refused caller reach the owner in between, so that the operator cannot see both deletions
// together. It does not wait long for that: an export that stays for 45 s makes the policy's deletion deliberate.
func (p *historyPlayer) deletePolicyThenExport(ctx context.Context) error {
	if err := p.accessPolicy().delete(ctx); err != nil {
		return err
	}
	i := slices.IndexFunc(accident.Clusters(), func(c accident.Cluster) bool {
		return p.state.Refused.Has(c) && p.state.Namespaces.Has(c) && p.state.Forbids(accident.Route{From: c, To: accident.Owner}) == ""
	})
	brief, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if i >= 0 && p.awaitAnswer(brief, accident.Clusters()[i], accident.Owner) == nil {
		p.record.Note("    the owner has opened")
	}
	return p.serviceExport(accident.Owner).delete(ctx)
}

// endKeptRule deletes a kept rule by the name that `policy list` gives it.
func (p *historyPlayer) endKeptRule(ctx context.Context, kind string, origin accident.Cluster) error {
	ctl, name := p.scene.in(string(accident.Author)), p.namespace+"/"+kind+"."+accidentService
	if err := awaitTrouble(ctx, func() string {
		if out, err := ctl(ctx, "policy", "list"); !strings.Contains(out, name) {
			return fmt.Sprintf("policy list lacks %s: %v", name, err)
		}
		return ""
	}); err != nil {
		return err
	}
	if out, err := ctl(ctx, "policy", "delete", name, "--origin", string(origin), "--yes"); err != nil {
		return fmt.Errorf("policy delete %s: %w\n%s", name, err, out)
	}
	return nil
}

// awaitAnswer waits until a cluster has answered a caller, or the history has a violation.
func (p *historyPlayer) awaitAnswer(ctx context.Context, from, by accident.Cluster) error {
	return awaitTrouble(ctx, func() string {
		if got := p.call(ctx, from); got.by != by && len(p.record.Broken()) == 0 {
			return fmt.Sprintf("%s does not answer %s: the last call got %q, %v", by, from, got.by, got.err)
		}
		return ""
	})
}

// awaitSecondVerdict waits until the standby, now an author, has judged its refused promotion again. If it accepts it, the
// calls go on until they show the standby serving.
func (p *historyPlayer) awaitSecondVerdict(ctx context.Context) error {
	policy, accepted := p.routingPolicy(accident.Standby, accidentService), false
	err := policy.await(ctx, "a new verdict", func(o *objectStatus) bool {
		accepted = o != nil && meta.IsStatusConditionTrue(o.Status.Conditions, "Accepted")
		return o == nil || accepted || o.reason("Accepted") != "Forbidden" && meta.IsStatusConditionFalse(o.Status.Conditions, "Accepted")
	})
	if err != nil || !accepted {
		return err
	}
	return p.awaitAnswer(ctx, accident.Standby, accident.Standby)
}

// promotePastClients wants a refusal that names the remedy. After a promotion that succeeds, the record finds the standby serving.
func (p *historyPlayer) promotePastClients(ctx context.Context) error {
	out, err := p.scene.in(string(accident.Author))(ctx, "promote", p.namespace+"/"+accidentService, "--to", string(accident.Standby), "--timeout", accidentLimit.String())
	if err != nil && (story.ExitCode(err) < 0 || !strings.Contains(out, "bind")) {
		return fmt.Errorf("promote fails for another reason than the Service that is not bound: %w\n%s", err, out)
	}
	return nil
}
