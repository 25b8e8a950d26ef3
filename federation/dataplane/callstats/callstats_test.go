package callstats_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

func TestAStatusHasOneMeaningForTheCallerAndOneForTheServer(t *testing.T) {
	for _, c := range []struct {
		statuses []int
		codes    []string
		answer   federation.AnswerClass
		outcome  degraded.Outcome
	}{
		{[]int{101, 200, 204, 304}, []string{"0"}, federation.AnswerOK, degraded.Served},
		{[]int{301, 308}, nil, federation.AnswerRedirected, degraded.Redirected},
		{[]int{401, 403}, []string{"7", "16"}, federation.AnswerUnauthorized, degraded.Unauthorized},
		{[]int{404, 410}, []string{"5"}, federation.AnswerNotFound, degraded.NotFound},
		{[]int{429}, []string{"8"}, federation.AnswerThrottled, degraded.Throttled},
		{[]int{400, 499}, []string{"1", "3", "6", "9", "10", "11", "12"}, federation.AnswerRejected, degraded.Rejected},
		{[]int{501, 505}, []string{"4", "17", "300", "-1", "many"}, federation.AnswerFailed, degraded.Rejected},
		{[]int{500, 502, 503, 504, 999}, []string{"2", "13", "14", "15"}, federation.AnswerFailed, degraded.Failed},
	} {
		check := func(status int, code string) {
			if got := callstats.Of(status, code); got.Answer != c.answer || got.Outcome != c.outcome {
				t.Errorf("status %d with the gRPC status %q is %+v, want the answer %s and the outcome %d", status, code, got, c.answer, c.outcome)
			}
		}
		for _, status := range c.statuses {
			check(status, "")
		}
		for _, code := range c.codes {
			check(200, code)
		}
	}
}
