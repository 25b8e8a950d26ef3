package check

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestARuleThatAnswersWithStatus500FailsTheCheck(t *testing.T) {
	f := healthy(2)
	f.Status.Value.FailingHTTPRules = []explain.FailingHTTPRule{
		{Service: "shop/checkout", Name: "HTTPRoute/checkout/reads", Why: "no cluster exports shop/typo"},
		{Service: "shop/orders", Name: "GRPCRoute/orders/0", Why: "a bad filter"},
	}
	want := []string{"failed http-rule: requests to shop/checkout get status 500 by HTTPRoute/checkout/reads: no cluster exports shop/typo"}
	if got := findings(t, Judge(f)); !slices.EqualFunc(got, want, matches) {
		t.Errorf("the check of one service has found %q", got)
	}
	f.Service = nil
	if got := findings(t, Judge(f)); !slices.EqualFunc(got, append(want, "failed http-rule: requests to shop/orders"), matches) {
		t.Errorf("the check of the cluster has found %q", got)
	}
}

func TestARouteWithoutEffectIsAWarning(t *testing.T) {
	f := healthy(2)
	f.Status.Value.HTTPRouteWarnings = []string{"the HTTPRoute shop/orders has no effect"}
	if got := findings(t, Judge(f)); !slices.EqualFunc(got, []string{"warning http-rule: the HTTPRoute shop/orders has no effect"}, matches) {
		t.Errorf("got %q", got)
	}
}
