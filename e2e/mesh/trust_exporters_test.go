package mesh_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// billingPod is the PodAddr of the pods in the namespace "billing".
const billingPod = 30

// exporters binds the namespace "billing" to us-west, after eu-west has closed us-west's service there by
// exporting its name with a residency. Only us-east's MeshFederation is edited.
func (s *trustScene) exporters(t *testing.T) {
	s.exportEcho(t, "us-west", "billing", "invoices", billingPod)
	noError(t, s.world.Clusters["us-east"].Apply(t.Context(), "apiVersion: v1\nkind: Namespace\nmetadata: {name: billing}\n"))
	client := s.caller(t, "us-east", "billing", "invoices")
	noError(t, client.AwaitServedBy(t.Context(), "us-west", time.Minute))
	s.exportEcho(t, "eu-west", "billing", "invoices", billingPod)
	s.kubectl(t, "eu-west", "-n", "billing", "annotate", "serviceexport", "invoices", "federation.causeway.dev/denied-regions=us-east")
	awaitClosed := func(t *testing.T) {
		eventually(t, 30*time.Second, func() string {
			if served, err := client.Request(t.Context()); err == nil {
				return "eu-west's residency has not closed the service: " + served + " answers"
			}
			return ""
		})
	}
	awaitClosed(t)
	defer func() {
		s.kubectl(t, "us-east", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"exporters":null}}`)
		for _, cluster := range []string{"us-west", "eu-west"} {
			s.kubectl(t, cluster, "-n", "billing", "delete", "serviceexport", "--all")
		}
	}()

	const ignored = "cluster eu-west may not export from namespace billing: spec.exporters of the MeshFederation in cluster us-east allows only us-west"
	t.Run("every member ignores another cluster's export", func(t *testing.T) {
		s.underLoad(t, func() {
			s.bind(t, "us-east", "us-west", "Accepted")
			noError(t, client.AwaitServedBy(t.Context(), "us-west", 30*time.Second))
			// eu-west has a ready pod of its own, which would be the nearest.
			noError(t, s.caller(t, "eu-west", "billing", "invoices").AwaitServedBy(t.Context(), "us-west", 30*time.Second))
		})
		s.awaitExportReady(t, "eu-west", "ExporterNotAllowed: ignored by the federation: "+ignored)
		s.awaitExportReady(t, "us-west", "Exported: ")
		for cluster := range s.world.Clusters {
			s.in(cluster).AwaitText(t, "explain billing/invoices", "Ignored export: "+ignored)
		}
	})
	t.Run("explain names an ignored export of a service without a route", func(t *testing.T) {
		s.exportEcho(t, "eu-west", "billing", "refunds", billingPod+1)
		s.in("us-east").AwaitText(t, "explain billing/refunds", "are ignored: "+ignored)
		if got := s.kubectl(t, "us-east", "-n", "billing", "get", "serviceimports", "-o", "name"); strings.Contains(got, "refunds") {
			t.Errorf("us-east imports it: %s", got)
		}
	})
	t.Run("bad lists are refused, and the good one stays", func(t *testing.T) {
		if out, err := s.world.Clusters["us-east"].Kubectl(t.Context(), nil, bindArgs("")...); err == nil {
			t.Errorf("a list that names nobody is accepted: %s", out)
		}
		s.bind(t, "us-east", "eu-wset", "UnknownCluster")
		s.bind(t, "eu-west", "eu-west", "Forbidden")
		s.kubectl(t, "eu-west", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"exporters":null}}`)
		s.in("us-west").AwaitText(t, "explain billing/invoices", "Ignored export: "+ignored)
		if served, err := client.Request(t.Context()); err != nil {
			t.Errorf("the service is closed again: %s, %v", served, err)
		}
	})
	t.Run("without the list the export counts again", func(t *testing.T) {
		s.kubectl(t, "us-east", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"exporters":null}}`)
		s.awaitExportReady(t, "eu-west", "Exported: ")
		awaitClosed(t)
	})
	t.Run("each event has one audit record", s.audited)
}

func bindArgs(clusters string) []string {
	return []string{"patch", "meshfederation", mesh.Federation, "--type=merge", "-p", "spec: {exporters: [{namespace: billing, clusters: [" + clusters + "]}]}"}
}

// bind binds "billing" in one cluster's MeshFederation, and waits for a reason of ExportersAccepted.
func (s *trustScene) bind(t *testing.T, in, clusters, reason string) {
	t.Helper()
	s.kubectl(t, in, bindArgs(clusters)...)
	s.awaitReason(t, in, "ExportersAccepted", reason)
}

func (s *trustScene) awaitExportReady(t *testing.T, cluster, prefix string) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		const ready = `.status.conditions[?(@.type=="Ready")]`
		if got := s.kubectl(t, cluster, "-n", "billing", "get", "serviceexport", "invoices", "-o", "jsonpath={"+ready+".reason}: {"+ready+".message}"); !strings.HasPrefix(got, prefix) {
			return fmt.Sprintf("Ready of the export in %s is %q, want %q", cluster, got, prefix)
		}
		return ""
	})
}

// audited adds two policies, a drain and a drill to the joins and exports so far, and reads the operators' logs.
func (s *trustScene) audited(t *testing.T) {
	const objects = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: audited, namespace: billing}
spec: {targetRefs: [{name: invoices}], regions: [us-west]}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: audited, namespace: billing}
spec: {allow: [{clusters: [us-west]}]}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: audited}
spec: {target: {region: eu-west}, fault: {type: BlackHole}, duration: 20s, dryRun: true}
`
	east := s.world.Clusters["us-east"]
	noError(t, east.Apply(t.Context(), objects))
	if out, err := s.ctl(t, "us-east", "drain", "service", "billing/invoices", "--cluster", "eu-west", "--force", "--reason", "an audit"); err != nil {
		t.Errorf("drain: %v\n%s", err, out)
	}
	want := []string{
		"us-east join applied Cluster/us-east", "us-east join admitted Cluster/us-west", "us-west join applied Cluster/us-west",
		"us-west export applied ServiceExport/billing/invoices", "eu-west export refused ServiceExport/billing/invoices",
		"us-east policy applied MeshFederation/exporters", "us-east policy withdrawn MeshFederation/exporters",
		"us-east policy applied RoutingPolicy/billing/audited", "us-east drain applied Drain/",
		"us-east policy applied AccessPolicy/billing/audited",
		"us-east drill applied FailoverDrill/audited", "us-east drill finished FailoverDrill/audited",
	}
	s.awaitAudited(t, want)
	s.kubectl(t, "us-east", "-n", "billing", "delete", "routingpolicy/audited", "accesspolicy/audited", "failoverdrill/audited")
	s.kubectl(t, "us-east", "delete", "drains", "--all")
	s.awaitAudited(t, append(want, "us-east policy withdrawn AccessPolicy/billing/audited",
		"us-east policy withdrawn RoutingPolicy/billing/audited", "us-east drain withdrawn Drain/", "us-east drill withdrawn FailoverDrill/audited"))
}

// awaitAudited waits until each prefix of "<actor> <kind> <action> <object>" has exactly one record.
func (s *trustScene) awaitAudited(t *testing.T, prefixes []string) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		logs, err := filepath.Glob(filepath.Join(s.world.Dir, "logs", "*-operator-*.log"))
		noError(t, err)
		var lines, faults []string
		for _, path := range logs {
			text, err := os.ReadFile(path) //nolint:gosec // a log of this test
			noError(t, err)
			if bytes.Contains(text, []byte("causeway-join-")) || bytes.Contains(text, []byte("PRIVATE KEY")) {
				t.Fatalf("%s holds a token or a key", path)
			}
			for _, r := range audit.Parse(text) {
				lines = append(lines, fmt.Sprintf("%s %s %s %s (%s: %s)", r.Actor, r.Kind, r.Action, r.Object, r.Reason, r.Detail))
			}
		}
		for _, prefix := range prefixes {
			if n := len(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(line, prefix) })); n != 1 {
				faults = append(faults, fmt.Sprintf("%d records of %q", n, prefix))
			}
		}
		if faults == nil {
			return ""
		}
		return strings.Join(slices.Concat(faults, []string{"all records:"}, lines), "\n")
	})
}
