package tunnel

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

func TestAnOpenHasNoNameOfTheOneBefore(t *testing.T) {
	anonymous, otherAccount, otherService, invalid := callerOpen, callerOpen, callerOpen, callerOpen
	anonymous.Caller = access.Caller{}
	otherAccount.Caller.ServiceAccount += "-2"
	otherService.Port.Service.Name += "-2"
	invalid.Caller.ServiceAccount = "NOT VALID"

	var last openNames
	for _, before := range []Open{callerOpen, anonymous, otherAccount, otherService, invalid} {
		for _, want := range []Open{callerOpen, anonymous, otherAccount, otherService} {
			if _, err := decodeOpen(before.Append(nil), &last); err != nil {
				t.Fatal(err)
			}
			if got, err := decodeOpen(want.Append(nil), &last); err != nil || got != want {
				t.Errorf("after %+v: got %+v, %v, want %+v", before, got, err, want)
			}
		}
	}
}
