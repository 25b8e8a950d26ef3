//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// printedBy runs a section of the guide, and returns its standard output.
func printedBy(t *testing.T, name string) string {
	t.Helper()
	var printed strings.Builder
	if err := guide.Print(t.Context(), name, &printed); err != nil {
		t.Fatal(err)
	}
	return printed.String()
}

// narrowTrust follows the first sections of docs/guide/trust.md. Their rules stay in force.
func narrowTrust(t *testing.T) {
	printed := printedBy(t, "Decide who may call")
	story.Contains(t, printed, "/checkout-", "default is refused")
	if strings.Contains(printed, "shop is refused") {
		t.Errorf("the allowed namespace was refused:\n%s", printed)
	}
	section(t, "Decide who may export")
}

// rotateRoot replaces the root that `join` has installed, through the chart's rights and a kubelet's mounts.
func rotateRoot(t *testing.T) {
	if out := printedBy(t, "Replace a certificate"); !strings.Contains(out, ": Done") || strings.Contains(out, "WARNING") {
		t.Errorf("want a rotation that is done, and no warning:\n%s", out)
	}
}

func readAuditRecords(t *testing.T) {
	story.Contains(t, printedBy(t, "Read the audit records"), `"kind":"removal"`, `"object":"MeshFederation/exporters"`, "eu-west/default/default")
}
