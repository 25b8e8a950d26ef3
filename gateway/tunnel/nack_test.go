package tunnel

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestANackTellsOfADialBehindItsReason(t *testing.T) {
	refused := NackError{Reason: NoEndpoint, Dial: table.ErrorRefused, PodPort: 8080}
	for payload, want := range map[string]NackError{
		"":                     {},
		"\x02":                 {Reason: NoEndpoint}, // without a dial
		"\x02\x02\x1f":         {Reason: NoEndpoint},
		"\x02\x02\x1f\x90":     refused,
		"\x02\x02\x1f\x90more": refused,
		"\x02\xff\x1f\x90":     {Reason: NoEndpoint},
		"\x01\x02\x1f\x90":     {Reason: Refused},
	} {
		if got := decodeNack([]byte(payload)); *got != want {
			t.Errorf("%q: got %+v, want %+v", payload, *got, want)
		}
	}
	if got := string(refused.payload()); got != "\x02\x02\x1f\x90" {
		t.Errorf("it is sent as %q", got)
	}
}
