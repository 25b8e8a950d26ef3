package rule_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
)

func TestRetriesGetDefaultsOnlyForWhatIsLeftOut(t *testing.T) {
	defaultCodes := federation.DefaultHTTPRetries().Codes
	for http, want := range map[string]federation.HTTPPolicy{
		`{}`:                                    {},
		`{"retries":{}}`:                        {Retries: &federation.HTTPRetries{Attempts: 2, Codes: defaultCodes}},
		`{"timeout":"3s","perTryTimeout":"1s"}`: {Timeout: 3 * time.Second, PerTryTimeout: time.Second},
		`{"retries":{"attempts":0}}`:            {Retries: &federation.HTTPRetries{Codes: defaultCodes}},
		`{"retries":{"codes":[]}}`:              {Retries: &federation.HTTPRetries{Attempts: 2}},
		`{"retries":{"codes":[503,429]}}`:       {Retries: &federation.HTTPRetries{Attempts: 2, Codes: []int{429, 503}}},
		`{"retries":{"backoff":"1s"}}`:          {Retries: &federation.HTTPRetries{Attempts: 2, Codes: defaultCodes, Backoff: time.Second}},
	} {
		var spec api.RoutingRules
		if err := json.Unmarshal([]byte(http), &spec.HTTP); err != nil {
			t.Fatal(err)
		}
		got, err := rule.Of(spec)
		if d := cmp.Diff(want, got.HTTP); err != nil || d != "" {
			t.Errorf("%s: %v\n%s", http, err, d)
		}
	}
}
