package explain_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestCallersThatLeaveAHungClusterAreShownOnce(t *testing.T) {
	for protocol, class := range map[string]federation.AnswerClass{"HTTP": federation.AnswerAbandoned, "TCP": federation.AnswerFailed} {
		s := table.RequestStats{Count: 50, Failed: 40}
		s.Answers[class], s.Split.Calls[table.SourceCaller] = 40, 40
		if got, want := explain.AnswersOf(s).String(), "0.0% of 50 failed; 40 callers left before an answer"; got != want {
			t.Errorf("%s: got %q, want %q", protocol, got, want)
		}
	}
}
