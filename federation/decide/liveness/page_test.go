package liveness

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestEveryReasonOfAVerdictIsExplainedToOperators(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/diagnosis.md")
	if err != nil {
		t.Fatal(err)
	}
	code, err := os.ReadFile("evidence.go")
	if err != nil {
		t.Fatal(err)
	}
	reasons := regexp.MustCompile(`(?m)^\tReason\w+ *= "(\w+)"`).FindAllStringSubmatch(string(code), -1)
	if len(reasons) < 20 {
		t.Errorf("only %d reasons were found", len(reasons))
	}
	for _, r := range reasons {
		if !strings.Contains(string(page), "\n| `"+r[1]+"` |") {
			t.Errorf("docs/reference/diagnosis.md does not explain %s", r[1])
		}
	}
}
