package federation_test

import (
	"fmt"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAFailureCodeOutside400To599IsRefused(t *testing.T) {
	for code, want := range map[int]string{
		400: "<nil>", 599: "<nil>",
		399: "policy with the failure code 399, 400 to 599 are allowed",
		600: "policy with the failure code 600, 400 to 599 are allowed",
	} {
		v := federation.PolicyVersion{Scope: federation.ScopeFederation, Rules: federation.Rules{FailureCodes: []int{code}}}
		if got := fmt.Sprint(v.Validate(federation.DefaultsOf("us-east"))); got != want {
			t.Errorf("%d: %s", code, got)
		}
	}
}
