package check

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// quietWarnings says why the other checks' warnings do not begin the sentence.
var quietWarnings = map[string][]id{
	"it never warns, or only before an installation": {
		kubernetesVersion, crds, permissions, notInstalled, storeSecret, leader, meshFederation, admission, clusterName, gatewayFeed, issuer, callerIdentity, serviceImport, serviceGateways,
	},
	"it is about a later failure": {
		certManager, operators, versions, store, gossip, agreement, locations, regionLoss, reference, declaredMembers, identity, ownRoot, expiry, localClock, clockSkew, dnsShutdown, fenceSafe,
	},
	"the operator's sentence names it once calls feel it": {calls, errorBudget, linkSlow, linkLoss, runningDrill},
	"it may be about any other service or route":          {otherMCS, httpRule, binding, directConnections, annotations, secondExport},
	"it lasts wherever users serve the names themselves":  {dns, serviceName},
	"it is a guess, or advice":                            {residencyGap, servicePeers, serviceProtocol},
}

func checkNames(t *testing.T) (names []id) {
	source, err := parser.ParseFile(token.NewFileSet(), "judge.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(source, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
			if text, ok := spec.Values[0].(*ast.BasicLit); ok {
				names = append(names, id(must(strconv.Unquote(text.Value))))
			}
		}
		return true
	})
	return names
}

func TestEachResultBeginsTheSentenceOrHasAReasonNotTo(t *testing.T) {
	none := explain.Diagnosis{Cause: explain.CauseNone, Finding: "Healthy. 0 of 9 calls failed.", Observed: "0 of 9 calls failed."}
	sentence := func(d explain.Diagnosis, p problem) string {
		return ledByResult(d, &Report{Groups: []Group{{Results: []Result{p.fix("Mend it.")}}}}).String()
	}
	for _, check := range checkNames(t) {
		if got := sentence(none, check.fail("it is so")); got != "The check `"+string(check)+"` fails: it is so. 0 of 9 calls failed. Mend it." {
			t.Errorf("a failure of %s: %q", check, got)
		}
		quiet := false
		for _, checks := range quietWarnings {
			quiet = quiet || slices.Contains(checks, check)
		}
		if got := sentence(none, check.warn("it is so")); quiet != (got == none.Finding) {
			t.Errorf("a warning of %s, listed as quiet: %t: %q", check, quiet, got)
		}
		if slow := (explain.Diagnosis{Cause: explain.CausePodsSlow, Finding: "Slow."}); sentence(slow, check.fail("it is so")) != "Slow." {
			t.Errorf("%s hides the cause of the calls", check)
		}
	}
}

func TestAnOwnerGetsTheRecordedSentence(t *testing.T) {
	f := healthy(2)
	f.Status = Read(explain.Status{}, error(errForbidden))
	imported := f.Service.Import.Value
	imported.Labels = map[string]string{api.LabelManagedBy: api.ManagedBy}
	imported.Status.Conditions = append(imported.Status.Conditions, metav1.Condition{
		Type: api.ConditionCallsHealthy, Reason: "PodsFail", Message: "Port 80: Pods fail.", LastTransitionTime: metav1.NewTime(f.Now.Add(-time.Minute)),
	})
	r := Judge(f)
	if len(r.Diagnoses) != 1 || !strings.HasPrefix(r.Diagnoses[0], "Port 80: Pods fail. (written at ") || !strings.HasSuffix(r.Diagnoses[0], "1m0s ago)") || r.Status != Skipped {
		t.Errorf("%s: %q", r.Status, r.Diagnoses)
	}
}
