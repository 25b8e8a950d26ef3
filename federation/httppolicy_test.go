package federation_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAppProtocolIsReadInAnyLetterCase(t *testing.T) {
	for _, name := range []string{"http", "HTTP", "Http2", "H2C", "gRPC", "GRPC-Web", "kubernetes.io/H2C", "Kubernetes.io/ws"} {
		if !federation.IsHTTP(name) {
			t.Errorf("%q is not taken for HTTP", name)
		}
	}
	for _, name := range []string{"", "https", "HTTPS", "tcp", "kubernetes.io/wss", "http "} {
		if federation.IsHTTP(name) {
			t.Errorf("%q is taken for HTTP", name)
		}
	}
}

func retrying(attempts int, backoff time.Duration, codes ...int) federation.HTTPPolicy {
	return federation.HTTPPolicy{Retries: &federation.HTTPRetries{Attempts: attempts, Codes: codes, Backoff: backoff}}
}

func TestEachHTTPFieldMakesOtherRulesAndOtherWords(t *testing.T) {
	policies := map[string]federation.HTTPPolicy{
		"":                        {},
		"HTTP timeout 1s":         {Timeout: time.Second},
		"HTTP per-try timeout 1s": {PerTryTimeout: time.Second},
		"HTTP retries off":        retrying(0, 0),
		"HTTP retries up to 2 on broken connections and timeouts only": retrying(2, 0),
		"HTTP retries up to 2 on 429, 503":                             retrying(2, 0, 503, 429),
		"HTTP retries up to 2 on 429, 503 with backoff 1s":             retrying(2, time.Second, 503, 429),
	}
	for words, policy := range policies {
		rules := federation.Rules{HTTP: policy}
		if got := strings.Join(rules.Words(), "; "); got != words {
			t.Errorf("got the words %q, want %q", got, words)
		}
		for otherWords, other := range policies {
			if want := words == otherWords; rules.SameRules(federation.Rules{HTTP: other}) != want || policy.Equal(other) != want {
				t.Errorf("%q and %q: want equal to be %t", words, otherWords, want)
			}
		}
		rules.Residency.MaxPolicyAge = time.Hour
		if rules.OnlyResidency() != (words == "") {
			t.Errorf("%q beside a residency: OnlyResidency is %t", words, rules.OnlyResidency())
		}
	}
}

func TestDefaultRetriesWrittenOutAreASetting(t *testing.T) {
	rules := federation.Rules{HTTP: retrying(2, 0, 504, 502, 503, 502)}
	if rules.SameRules(federation.Rules{}) || !rules.SameRules(federation.Rules{HTTP: retrying(2, 0, 502, 503, 504)}) {
		t.Errorf("they are read as %q", rules.Words())
	}
	if rules.HTTP.Retries.Codes[0] != 504 {
		t.Error("comparing changed the shared codes")
	}
}
