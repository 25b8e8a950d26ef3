//go:build record

package mesh_test

import (
	"fmt"
	"path/filepath"
	"testing"
)

// recordedBilling is an exported Service with the pod of billing/own. It takes a name.
const recordedBilling = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: billing}
spec: {selector: {app: own}, ports: [{name: http, port: 80, targetPort: http, appProtocol: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: billing}
`

// recordedBillingRules are the member's.
const recordedBillingRules = `
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: ruled, namespace: billing}
spec: {services: [ruled], mode: Enforce, allow: [{clusters: [us-west]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: ruled, namespace: billing}
spec:
  parentRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: ruled}]
  rules: [{backendRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: ruled}]}]
`

// bindBilling binds the member's Services in the namespace billing. Only "own" keeps its selector, "fenced" and "ruled" need
// the gateways, and "guarded" has the guard of a fence that has ended.
func (s *trustScene) bindBilling(t *testing.T) {
	founder, member := s.world.Clusters[recordedFounder], s.world.Clusters[recordedMember]
	s.exportEcho(t, recordedMember, "billing", "own", loadPod-1)
	s.in(recordedMember).Run(t, "bind billing/own")
	for _, name := range []string{"moved", "guarded", "ending", "free", "ruled", "fenced"} {
		noError(t, member.Apply(t.Context(), fmt.Sprintf(recordedBilling, name)))
		s.awaitOutput(t, recordedMember, name, "get", "serviceimport", name, "-n", "billing", "--ignore-not-found", "-o", "name")
		s.in(recordedMember).Run(t, "bind --always billing/"+name)
	}
	s.in(recordedMember).Run(t, "bind billing/alias --import moved")

	const active = "active: {cluster: " + recordedMember + "}"
	s.kubectl(t, recordedFounder, "create", "namespace", "billing")
	noError(t, member.Apply(t.Context(), recordedBillingRules))
	noError(t, founder.Apply(t.Context(), fmt.Sprintf(recordedPolicy, "billing", "ruled", "ruled", "residency: {allowedJurisdictions: [US]}")+
		fmt.Sprintf(recordedPolicy, "billing", "fenced", "fenced", active)+fmt.Sprintf(recordedPolicy, "billing", "guarded", "guarded", active)))
	for _, name := range []string{"fenced", "guarded"} {
		s.awaitOutput(t, recordedMember, "fenced", "get", "service", name, "-n", "billing", "-o", "jsonpath={.spec.selector}")
	}
	s.kubectl(t, recordedFounder, "delete", "routingpolicy", "guarded", "-n", "billing")
	unfence(t, s.in(recordedFounder), "billing", "guarded")
	for name, want := range map[string]string{"ruled": "<access,residency,route;>", "fenced": "<fence;true>", "guarded": "<;>"} {
		s.awaitOutput(t, recordedMember, want, "get", "serviceimport", name, "-n", "billing", "-o",
			`jsonpath=<{.metadata.annotations.federation\.causeway\.dev/needs-gateways};{.metadata.labels.federation\.causeway\.dev/fenced}>`)
	}
}

// bypassBilling leaves a bypass of each kind of binding, and one whose undoing has timed out. It saves no policy or route, so
// that only the imports tell of the rules.
func (s *trustScene) bypassBilling(t *testing.T, dir string) {
	for _, name := range []string{"own", "moved", "alias", "guarded", "ending"} {
		s.in(recordedMember).Run(t, "bypass --yes billing/"+name)
	}
	if out, err := s.ctl(t, recordedMember, "bypass", "billing/ending", "--undo", "--yes", "--timeout=5s"); err == nil {
		t.Fatalf("bypass --undo has not waited for the gateways:\n%s", out)
	}
	s.save(t, filepath.Join(dir, "bypasses.json"),
		s.kubectl(t, recordedMember, "get", "services,serviceexports,serviceimports,endpointslices", "-n", "billing", "-o", "json"))
}
