package schema

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAnOversizedMoveReportKeepsItsFirstHolds(t *testing.T) {
	long := strings.Repeat("x", 60)
	value, err := EncodePresence(federation.Presence{Applied: 3, Moves: federation.MoveReport{
		Checks:   slices.Repeat([]federation.Finding{{Failure: strings.Repeat(long, 9)}}, 999),
		Holds:    []federation.HoldGroup{{Hold: federation.Hold{Cause: "a\x1b\nb"}, Services: slices.Repeat([]string{"shop/" + long}, federation.MaxHolds)}},
		DrainsAt: 3, Remainders: make([]federation.DrainRemainder, federation.MaxMoveNotes+1),
	}}, nil)
	got, unread := DecodePresence(Ref{}, value)
	if err != nil || unread != nil || got.Applied != 3 {
		t.Fatal(err, unread)
	}
	if m := got.Moves; m.DrainsAt != 0 || len(m.Holds[0].Services) < 500 || m.Holds[0].Cause != "a b" {
		t.Errorf("drains up to %d, and %d holds for %q", m.DrainsAt, len(m.Holds[0].Services), m.Holds[0].Cause)
	}
}

func TestADrainKeepsNoOptionOfAnEarlierOneOfItsName(t *testing.T) {
	var value []byte
	for _, want := range []federation.Drain{{Region: "a", Except: "shop/db", Ramp: time.Second, ReturnRamp: time.Minute, CloseAfter: time.Hour}, {Region: "a"}} {
		value, _ = EncodeDrain(want, value)
		if got, err := DecodeDrain(Ref{}, value, 0); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}
