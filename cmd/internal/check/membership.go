package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func conditionOf(f *api.MeshFederation, kind string) *metav1.Condition {
	return meta.FindStatusCondition(f.Status.Conditions, kind)
}

func checkMembership(j judge) []Result {
	switch {
	case j.Federations.Err != nil:
		return []Result{meshFederation.unread(j.Federations.Err)}
	case j.federation == nil:
		return []Result{meshFederation.fail("this cluster has no MeshFederation").fix("Create one: docs/guide/install.md. Before an installation, use --pre.")}
	}
	first := []Result{checkSpec(j)}
	if j.federation.Spec.Join != nil || conditionOf(j.federation, api.ConditionJoined) != nil {
		first = append(first, checkCondition(j, admission, api.ConditionJoined))
	}
	return slices.Concat(first, []Result{
		checkCondition(j, store, api.ConditionPolicyStoreReady),
		checkCondition(j, clusterName, api.ConditionRegistered),
		checkCondition(j, gatewayFeed, api.ConditionGatewaysReady),
		checkCondition(j, gossip, api.ConditionGossipReady),
	}, checkLocations(j), checkAgreement(j), checkRegionLoss(j), checkManifests(j))
}

func checkSpec(j judge) Result {
	f := j.federation
	ready, defaults := conditionOf(f, api.ConditionReady), conditionOf(f, api.ConditionDefaultsAccepted)
	exporters := conditionOf(f, api.ConditionExportersAccepted)
	switch {
	case f.DeletionTimestamp != nil:
		return meshFederation.fail("%s is being deleted", f.Name).fix("Wait until it is gone, and create it again to rejoin.")
	case ready == nil || f.Status.ObservedGeneration != f.Generation:
		return meshFederation.fail("no operator has processed the current spec of %s", f.Name).fix("Check again in a few seconds. If this stays, read the operators' logs.")
	case ready.Reason == api.ReasonInvalidSpec:
		return meshFederation.fail("%s", ready.Message).fix("Correct that field: `kubectl edit meshfederation %s`, or the chart's value for it.", f.Name)
	case len(j.Federations.Value) > 1:
		return meshFederation.warn("this cluster has %d MeshFederations, and only %s is in force", len(j.Federations.Value), f.Name).fix("Delete the others.")
	case exporters != nil && exporters.Status == metav1.ConditionFalse:
		return meshFederation.warn("spec.exporters is not in effect everywhere: %s", exporters.Message).fix("See the reason %s in docs/reference/conditions.md.", exporters.Reason)
	case defaults != nil && defaults.Status == metav1.ConditionFalse:
		return meshFederation.warn("spec.defaults are not in effect: %s", defaults.Message).fix("See the reason %s in docs/reference/conditions.md.", defaults.Reason)
	}
	return meshFederation.ok("the spec of %s is in force", f.Name)
}

// checkCondition passes on the operator's own judgement, and adds the fix.
func checkCondition(j judge, check id, kind string) Result {
	c := conditionOf(j.federation, kind)
	switch {
	case c == nil:
		return check.skip("no operator has written the condition %s", kind).fix("Check again once an operator leads.")
	case j.leaderless:
		return check.unread(fmt.Errorf("%w; the last one reported %s", ErrNoLeader, c.Reason))
	case c.Status == metav1.ConditionTrue:
		return check.ok("%s", c.Message)
	case c.Status == metav1.ConditionUnknown:
		return check.skip("%s", c.Message).fix("Repair what fails above, or check again in a few seconds.")
	}
	return check.fail("%s: %s", c.Reason, c.Message).fix("%s", conditionRemedy(j, kind, c.Reason))
}

func conditionRemedy(j judge, kind, reason string) string {
	if kind == api.ConditionJoined { // its messages say what to do
		return "Do as the message says, and see Joined in docs/reference/conditions.md. `causewayctl token create` in an author makes a new token."
	}
	if command := j.Status.Value.Store.Recover; kind == api.ConditionPolicyStoreReady && command != "" {
		return explain.RecoverAdvice(command) + "." + seedAdvice(j)
	}
	spec := j.federation.Spec
	var endpoints []string
	for _, e := range spec.PolicyStore.Endpoints {
		endpoints = append(endpoints, string(e))
	}
	secret := "Secret " + j.Namespace + "/" + spec.PolicyStore.TLSSecretRef.Name
	createSecret := "Create the " + secret + " with ca.crt, tls.crt and tls.key: docs/reference/policy-store.md#set-up"
	remedies := map[string]string{
		api.ReasonUnreachable:    "Start the policy store, or let the operators' pods reach it at " + list(endpoints) + ". Meanwhile traffic and failover continue, and changes wait.",
		api.ReasonUntrusted:      "Put the store's CA, and a client certificate that the store accepts, into the " + secret + ": docs/reference/policy-store.md#access",
		api.ReasonSecretNotFound: createSecret,
		api.ReasonSecretInvalid:  createSecret,
		api.ReasonRewound:        "If the store was restored on purpose, run `causewayctl store accept`: docs/reference/policy-store.md#restore-a-snapshot",
		api.ReasonRecovered:      recoveryRemedy,
		api.ReasonUnconfirmed:    recoveryRemedy,
		api.ReasonNoSpace:        "Run `causewayctl store reclaim`: docs/reference/policy-store.md#reclaim-space",
		api.ReasonNameConflict: "Delete this cluster's MeshFederation and create it with a spec.cluster.name that no member has. " +
			"If the other " + spec.Cluster.Name + " no longer exists, run `causewayctl store remove-cluster " + spec.Cluster.Name + "` instead, or join with a token of `causewayctl token create --replace`.",
		api.ReasonRemoved:          "Run `causewayctl leave` here. The cluster can join again only under another name: docs/reference/trust.md#removing-a-cluster",
		api.ReasonNoGateway:        "Make the gateways' pods ready, and let them reach the operators on port 15010, also through a firewall between nodes.",
		api.ReasonAddressPending:   "Give the gateways' Services an external address. Without load balancers, set the chart's gateway.expose.type=NodePort.",
		api.ReasonAddressInvalid:   "Correct spec.gateway.addresses of the MeshFederation.",
		api.ReasonGatewayUntrusted: "See the check `trust` below.",
		api.ReasonNoPeerAlive:      "Gossip uses the gateways' port: see the links below.",
		api.ReasonNoIdentity:       "Repair the certificates first.",
		api.ReasonIdentityInvalid:  "Use an issuer that keeps the SPIFFE URI and puts its root into ca.crt: docs/guide/helm.md#certificates",
	}
	if hasBuiltInStore(j) {
		remedies[api.ReasonUnreachable] = "Make the pod " + builtinstore.Pod + " ready in the clusters that run the built-in store, and let the other clusters' operators reach their gateways: " +
			"docs/reference/policy-store.md#repair-it. Meanwhile traffic and failover continue, and changes wait." + seedAdvice(j)
		for _, r := range []string{api.ReasonUntrusted, api.ReasonSecretNotFound, api.ReasonSecretInvalid} {
			remedies[r] = repairBuiltInSecret
		}
	}
	if nameTaken(j) && (kind == api.ConditionGossipReady || reason == api.ReasonGatewayUntrusted) {
		return repairName
	}
	return cmp.Or(remedies[reason], "See "+kind+" in docs/reference/conditions.md, and the operators' logs.")
}

const recoveryRemedy = "Do as the message says: docs/reference/recovery.md"

const repairName = "Repair the cluster's name first."

const repairBuiltInSecret = "In the first cluster cert-manager writes the Secret " + builtinstore.SecretClient + ": describe the Certificate of that name. " +
	"Another cluster gets a new one from `causewayctl recover --context FIRST OTHER`: docs/reference/recovery.md"

// hasBuiltInStore says whether the cluster uses the built-in store: its founder names the Service, and the others name nothing.
func hasBuiltInStore(j judge) bool {
	if j.federation == nil {
		return false
	}
	spec := j.federation.Spec
	for _, e := range spec.PolicyStore.Endpoints {
		if strings.HasPrefix(string(e), "https://"+builtinstore.Name+"."+j.Namespace+".svc:") {
			return true
		}
	}
	return (spec.Join != nil || len(spec.Members) > 0) && spec.PolicyStore.TLSSecretRef.Name == ""
}

// nameTaken says whether another cluster has this one's name. Peers then refuse it, which is no fault of its links.
func nameTaken(j judge) bool {
	if j.federation == nil {
		return j.Status.Value.NameConflict != ""
	}
	c := conditionOf(j.federation, api.ConditionRegistered)
	return c != nil && (c.Reason == api.ReasonNameConflict || c.Reason == api.ReasonRemoved)
}

func checkLocations(j judge) []Result {
	authority := j.federation.Spec.Authority
	if authority == nil || len(authority.Locations) == 0 || j.usesAdmissions() { // an admission has the location too
		return nil
	}
	var missing []string
	for _, m := range j.federation.Status.Members {
		if !slices.ContainsFunc(authority.Locations, func(l api.ClusterLocation) bool { return string(l.Cluster) == m.Name }) {
			missing = append(missing, m.Name)
		}
	}
	if len(missing) > 0 {
		return []Result{locations.warn("spec.authority.locations lacks %s, so residency rules keep traffic away from there", list(missing)).
			fix("Add every member to spec.authority.locations, in every cluster.")}
	}
	return []Result{locations.ok("spec.authority.locations has every member")}
}
