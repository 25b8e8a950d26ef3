package httpproxy

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestANoteFollowsATimingOrNone(t *testing.T) {
	note := PodNote{Port: 8080, Outliers: table.Outliers{Symptom: table.PodFails, Count: 2, Avoided: 1}}
	if got := string(note.append(nil)); got != "\x1f\x90\x06\x02\x01" {
		t.Errorf("it is sent as %q", got)
	}
	for _, timing := range []Timing{{}, {Known: true, Gateway: time.Millisecond, Pod: time.Second}} {
		if b := note.append(timing.append(nil)); parseNote(b) != note || parseTiming(b) != timing {
			t.Errorf("after %+v: got %+v and %+v", timing, parseNote(b), parseTiming(b))
		}
		if got := parseNote(timing.append(nil)); got != (PodNote{}) {
			t.Errorf("without a note: got %+v", got)
		}
	}
	for _, untrue := range []string{"\x00\x50\xff\x01\x01", "\x00\x50\x06\x01\x02"} {
		if got := parseNote([]byte(untrue)); got != (PodNote{Port: 80}) {
			t.Errorf("%q: got %+v", untrue, got)
		}
	}
}
