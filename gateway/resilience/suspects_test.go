package resilience

import (
	"testing"
	"time"
)

func TestFailuresCountOnlyBesideOtherKeys(t *testing.T) {
	// A letter is a failure with that key, a dot a success, a space a pause longer than the span.
	for events, want := range map[string]string{
		"aaaaaa":   "------",
		"aabbbb":   "--xxxx",
		"abab":     "-xxx",
		"b.aaaaaa": "-x-----",
		"ab.bbb":   "-x---",
		"b aaa":    "----",
		"ab bb":    "-x--",
	} {
		var s suspects
		got, now := "", time.Second
		for _, e := range []byte(events) {
			switch now += time.Millisecond; {
			case e == '.':
				s.success()
			case e == ' ':
				now += time.Minute
			case s.failure(uint64(e), now, 10*time.Second):
				got += "x"
			default:
				got += "-"
			}
		}
		if got != want {
			t.Errorf("%q: %s count, want %s", events, got, want)
		}
	}
}
