//go:build compat

package compat_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// deliberateBreak is a change of the latest release's interfaces from which users gain.
type deliberateBreak struct {
	// check is the test that finds it, and pattern matches what that reports.
	check, pattern string
	// step is text of its upgrade step in the changelog.
	step string
}

func deliberateBreaks() []deliberateBreak {
	const tooOld, outdated = `\.(ignorePromotions|ignoreHttpRules|tooOld)(\[\])? is gone$`, "read `members[].outdated`"
	return []deliberateBreak{
		{"TestCommandsAndFlags", `^causeway-gateway --full-handshakes( default)? is gone$`, "Remove `--full-handshakes`"},
		{"TestMetrics", `: causeway_tunnel_resumptions_refused_total\b`, "Delete the queries of `causeway_tunnel_resumptions_refused_total`"},
		{"TestMetrics", `: causeway_gossip_(link_up_ratio|records_count)\b`, "Give your queries the new metric names"},
		{"TestMetrics", `: causeway_policystore_((connected|no_space|rewound)_ratio|revision_count)\b`, "Give your queries the new metric names"},
		{"TestChartValues", `values\.image\.repository\b`, "Set `image.repository`"},
		{"TestChartValues", `values\.issuerRef\.kind was`, "write `issuerRef.kind: ClusterIssuer`"},
		{"TestChartValues", `values\.admin\.loopbackOnly was`, "set `admin.loopbackOnly=false`"},
		{"TestCRDs", `\.spec\.issuerRef\.kind\b`, "write `issuerRef.kind: ClusterIssuer`"},
		{"TestCRDs", `\.spec\.active\.promotion: default was <nil>, is 1$`, "Add `promotion: 1`"},
		{"TestCRDs", `\.onPartition: default was`, "Check what your services will inherit"},
		{"TestCommandJSON", `\.drops(\[\])? is gone$`, "Stop reading `drops`"},
		{"TestAdminRoutes/operator", `\.drops(\[\])? is gone$`, "Stop reading `drops`"},
		{"TestCommandJSON", tooOld, outdated},
		{"TestCommandJSON", `\.members\[\]\.follows is gone$`, outdated},
		{"TestAdminRoutes/operator", tooOld, outdated},
		{"TestAdminRoutes/gateway", `settings\.\w+\.(FullHandshakes|Continue) is gone$`, "Stop reading `FullHandshakes` and `Continue`"},
	}
}

// reportUnlisted fails the test for each break that is not deliberate, and for each deliberate one that it has not found.
func reportUnlisted(t *testing.T, breaks []string) {
	t.Helper()
	for _, b := range deliberateBreaks() {
		if b.check != t.Name() {
			continue
		}
		before := len(breaks)
		if breaks = slices.DeleteFunc(breaks, regexp.MustCompile(b.pattern).MatchString); len(breaks) == before {
			t.Errorf("nothing matches %s: delete it from deliberateBreaks", b.pattern)
		}
	}
	report(t, breaks)
}

func TestDeliberateBreaksHaveAnUpgradeStep(t *testing.T) {
	_, unreleased, _ := strings.Cut(string(read(t, today, "CHANGELOG.md")), "\n## Unreleased\n")
	unreleased, _, _ = strings.Cut(unreleased, "\n## ")
	_, steps, _ := strings.Cut(unreleased, "\n### Before you upgrade\n")
	for _, b := range deliberateBreaks() {
		if !strings.Contains(steps, b.step) {
			t.Errorf("the changelog's steps before the next upgrade lack %q", b.step)
		}
	}
}
