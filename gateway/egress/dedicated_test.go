package egress

import "testing"

// withDedicatedPeers is the test in which no peer of a rig takes request streams.
const withDedicatedPeers = "TestWithDedicatedPeers"

func TestWithDedicatedPeers(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"routing":          TestRequestsOfOneConnectionAreRoutedOneByOne,
		"retries":          TestIdempotentRequestsAreSentElsewhereAfterAFailure,
		"the last answer":  TestAFailureEverywhereIsTheLastAnswer,
		"the retry budget": TestAFailureIsAnsweredAtOnceWhenTheRetryBudgetIsUsedUp,
		"Expect":           TestAClientThatAsksFirstIsToldByTheEndpoint,
		"no endpoint":      TestNobodyAcceptsARequest,
		"a refusal":        TestARequestThatWentAheadOfARefusalIsSentElsewhere,
		"a drain":          TestARequestThatMeetsAGatewayJustGoingIsTriedAgain,
		"residency":        TestAForbiddenClusterGetsNoFurtherRequest,
		"trailers":         TestTrailersOfRequestsArrive,
		"unprocessed":      TestARequestThatAnEndpointHasNotLookedAtIsSentAgain,
		"a stale link":     TestAnEndpointThatHangsUpOnARestedConnectionIsAskedAgain,
		"gRPC streams":     TestGRPCStreamsBothWaysAtOnce,
		"gRPC status":      TestGRPCStatusHoldsATargetBack,
		"a slow client":    TestASlowClientOfHTTP2HoldsABoundedPartOfItsAnswers,
	} {
		t.Run(name, test)
	}
}
