package failoverbench

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// around are requests every 10 ms from a second before the fault to two seconds after it.
func around(fault time.Time, change func(after time.Duration, r *load.Result)) (out []load.Result) {
	for after := -time.Second; after < 2*time.Second; after += 10 * time.Millisecond {
		r := load.Result{Scheduled: fault.Add(after), Latency: 5 * time.Millisecond}
		change(after, &r)
		out = append(out, r)
	}
	return out
}

func TestRecoveryIsTheFirstOfARowOfGoodRequests(t *testing.T) {
	fault := time.Now()
	late := around(fault, func(after time.Duration, r *load.Result) {
		if after >= 0 && after < 300*time.Millisecond || after == 500*time.Millisecond {
			r.Latency = 700 * time.Millisecond
		}
	})
	got := Judge(late, fault, fault.Add(2*time.Second), 100*time.Millisecond)
	if want := (Sample{Recovery: 510 * time.Millisecond, Recovered: true, Slow: 31, Requests: 300}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWhatWasOpenAtTheFaultIsNoNewConnection(t *testing.T) {
	fault := time.Now()
	got := Judge(around(fault, func(after time.Duration, r *load.Result) {
		switch after {
		case -10 * time.Millisecond: // open at the fault
			r.Err, r.Latency = errors.New("reset"), time.Second
		case -500 * time.Millisecond, 200 * time.Millisecond:
			r.Err = errors.New("refused")
		}
	}), fault, fault.Add(2*time.Second), 100*time.Millisecond)
	if got.Cut != 1 || got.Failed != 2 {
		t.Errorf("got %+v, want one cut and two failed", got)
	}
}

func TestWithoutRecoveryTheObservedTimeStands(t *testing.T) {
	fault := time.Now()
	got := Judge(around(fault, func(after time.Duration, r *load.Result) {
		if after >= 0 {
			r.Err = errors.New("timeout")
		}
	}), fault, fault.Add(2*time.Second), 100*time.Millisecond)
	if got.Recovered || got.Recovery != 2*time.Second {
		t.Errorf("got %+v, want 2 s and no recovery", got)
	}
}

func samples() (out []Sample) {
	for i := range 30 {
		out = append(out,
			Sample{Fault: "crash", System: Ours, Run: i, Recovery: 20 * time.Millisecond, Recovered: true, Requests: 300},
			Sample{Fault: "blackhole", System: Ours, Run: i, Recovery: time.Duration(600+i) * time.Millisecond, Stall: time.Duration(200+i) * time.Millisecond, Recovered: true, Requests: 300},
			Sample{Fault: "blackhole", System: Tuned, Run: i, Recovery: 1200 * time.Millisecond, Stall: time.Second, Recovered: true, Failed: 3, Requests: 300})
	}
	return append(out, Sample{Fault: "blackhole", System: Default, Recovery: 6 * time.Second, Requests: 300})
}

func TestSummaryPrintsTheAgreedLines(t *testing.T) {
	got := map[string]float64{}
	for _, f := range Summary(samples()) {
		got[f.Name] = f.Value
	}
	for name, want := range map[string]float64{
		"crash_p99_ms": 20, "blackhole_p99_ms": 629, "failed_new_connections": 0, "runs": 30,
		"vs_haproxy_tuned_ratio": 614.0 / 1200, "vs_haproxy_default_ratio": 614.0 / 6000,
		"stall_ms": 215, "stall_vs_haproxy_tuned_ratio": 0.215,
	} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
}

func TestAFigureBeyondWhatIsWantedIsMissed(t *testing.T) {
	if got := Missed(Summary(samples())); len(got) != 0 {
		t.Errorf("good samples: %q", got)
	}
	slow := Sample{Fault: "crash", System: Ours, Run: 30, Recovery: 5 * time.Second, Recovered: true, Requests: 300}
	if got := Missed(Summary(append(samples(), slow))); len(got) != 1 || !strings.Contains(got[0], "missed: crash_p99_ms 5000 ms, at most 150") {
		t.Errorf("a p99 of 5 s: %q", got)
	}
}

func TestSamplesSurviveTheirFile(t *testing.T) {
	var b bytes.Buffer
	if err := WriteCSV(&b, samples()); err != nil {
		t.Fatal(err)
	}
	got, err := ReadCSV(&b)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(samples(), got); d != "" {
		t.Error(d)
	}
	if _, err := ReadCSV(strings.NewReader("a,b\n1,2\n")); err == nil {
		t.Error("another file was read as samples")
	}
}

func TestPlotIsXMLWithADotForEachRun(t *testing.T) {
	var b bytes.Buffer
	if err := Plot(&b, samples()); err != nil {
		t.Fatal(err)
	}
	var names []string
	for d := xml.NewDecoder(&b); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if s, ok := token.(xml.StartElement); ok {
			names = append(names, s.Name.Local)
		}
	}
	if dots := len(names) - len(slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "circle" })); dots != len(samples()) {
		t.Errorf("%d dots for %d runs", dots, len(samples()))
	}
}

func TestARunCountsOnlyIfClientsWereWellBeforeTheFault(t *testing.T) {
	fault := time.Now()
	at := func(before, took time.Duration, err error) load.Result {
		return load.Result{Scheduled: fault.Add(-before), Latency: took, Err: err}
	}
	for name, test := range map[string]struct {
		r    load.Result
		want bool
	}{
		"good":                       {at(time.Second, 90*time.Millisecond, nil), true},
		"slow":                       {at(time.Second, 200*time.Millisecond, nil), false},
		"failed":                     {at(time.Second, 10*time.Millisecond, errors.New("x")), false},
		"open, and then the fault's": {at(50*time.Millisecond, time.Minute, errors.New("x")), true},
		"open for too long already":  {at(150*time.Millisecond, time.Minute, nil), false},
	} {
		if got := Well([]load.Result{test.r}, fault, 100*time.Millisecond); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
