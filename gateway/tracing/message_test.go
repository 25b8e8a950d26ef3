package tracing

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestPathHoldsNoCredentialsAndIsBounded(t *testing.T) {
	for target, want := range map[string]string{
		"/cart":                          "/cart",
		"*":                              "*",
		"/cart?token=secret":             "/cart",
		"/cart#secret":                   "/cart",
		"/cart;jsessionid=secret":        "/cart",
		"http://user:secret@shop/cart?a": "/cart",
		"http://user:se;cret@shop":       "/",
		"user:secret@shop:443":           "/",
		"/caf\xe9":                       "/caf?",
		"/" + strings.Repeat("é", 200):   "/" + strings.Repeat("é", 127) + "?",
	} {
		if got := pathOf(target); got != want {
			t.Errorf("%q gives %q, want %q", target, got, want)
		}
	}
}

func TestGRPCStatusIsOneOfItsNames(t *testing.T) {
	for value, want := range map[string]string{"": "", "0": "OK", "1": "CANCELLED", "14": "UNAVAILABLE", "99": "UNKNOWN", "secret": "UNKNOWN"} {
		if got := grpcStatusName(value); got != want {
			t.Errorf("%q is %q, want %q", value, got, want)
		}
	}
}

func TestAttemptsAreBoundedAndKeepTheLast(t *testing.T) {
	c := new(Call)
	for range 100 {
		c.Attempt(Target{Cluster: "us-east"})
	}
	c.Attempt(Target{Cluster: "us-west"})
	if len(c.attempts) != maxAttempts || c.count != 101 || c.Previous() != federation.ClusterName("us-west") || c.last().resends != 100 {
		t.Errorf("%d of %d attempts are kept, the last is %+v", len(c.attempts), c.count, c.last())
	}
}
