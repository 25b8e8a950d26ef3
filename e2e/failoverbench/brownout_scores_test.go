//go:build bench

package failoverbench

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// measure is something that is measured of workloads, and the figure that sums it up over them.
type measure struct {
	label, figure, unit string
	// median: the figure is the median of the workloads' values instead of the worst.
	median bool
}

var (
	badCalls      = measure{label: "bad", figure: "brownout_worst_bad_percent", unit: "percent"}
	amplification = measure{label: "requests per call", figure: "brownout_retry_amplification", unit: "ratio"}
	leaveTime     = measure{label: "left after", figure: "brownout_leave_s", unit: "s", median: true}
	falseMoves    = measure{label: "moved", figure: "brownout_false_moves_percent", unit: "percent"}
	returnTime    = measure{label: "back after", figure: "brownout_return_s", unit: "s"}
	swing         = measure{label: "swing", figure: "brownout_split_swing_percent", unit: "percent"}
	// These are only shown.
	firstShare   = measure{label: "share of " + first, unit: "percent"}
	failedReads  = measure{label: "failed", unit: "reads"}
	failedWrites = measure{label: "failed", unit: "writes"}
	shownReturn  = measure{label: "back after", unit: "s"}
	shownBad     = measure{label: "bad", unit: "percent"}
)

// minSplitShare is the least share, in percent, that each of two overloaded regions keeps.
const minSplitShare = 20

type reading struct {
	measure
	value float64
}

// scores has the values of all workloads so far, by system.
type scores map[string]map[measure][]float64

func isBad(r load.Result) bool { return r.Err != nil || r.Latency > slowCall }

func (d *deployment) atPreferred(r load.Result) bool { return r.Served == d.preferred() }

func (d *deployment) elsewhere(r load.Result) bool { return r.Served != "" && !d.atPreferred(r) }

// returnedAfter is the time until the preferred cluster answers 95 % of the calls well again.
func (d *deployment) returnedAfter(cure, end time.Time) (time.Duration, bool) {
	return settledAfter(d.load.Results(), cure, end, shareWindow, 95, func(r load.Result) bool { return d.atPreferred(r) && !isBad(r) })
}

func (d *deployment) readings(times timeline) []reading {
	calls := d.load.Results()
	counted := load.Between(calls, times.onset.Add(grace), times.cure)
	switch d.verdict {
	case leaves, alsoLeaves:
		left, _ := settledAfter(calls, times.onset, times.cure, 2*time.Second, 90, d.elsewhere)
		back, _ := d.returnedAfter(times.cure, times.end)
		return []reading{{badCalls, percentOf(counted, isBad)}, {leaveTime, left.Seconds()}, {returnTime, back.Seconds()}}
	case failsFew:
		back, _ := d.returnedAfter(times.cure, times.end)
		return []reading{{failedReads, float64(d.failedReads.Load())}, {failedWrites, float64(d.failedWrites.Load())}, {shownReturn, back.Seconds()}}
	case staysGood:
		return []reading{{badCalls, percentOf(counted, isBad)}}
	case succeeds:
		return []reading{{badCalls, percentOf(counted, func(r load.Result) bool { return r.Err != nil })}}
	case stays:
		if d.illness != nil {
			calls = load.Between(calls, times.onset, times.end)
		}
		// A call that no pod saw was refused, which is no better than a move.
		return []reading{{falseMoves, 100 - percentOf(calls, d.atPreferred)}}
	case splits:
		settled := load.Between(calls, times.cure, times.end)
		shares := percentsByWindow(settled, times.cure, times.end, shareWindow, d.atPreferred)
		return []reading{{swing, slices.Max(shares) - slices.Min(shares)}, {firstShare, percentOf(settled, d.atPreferred)}, {shownBad, percentOf(settled, isBad)}}
	default:
		return []reading{{amplification, float64(d.requests.Load()) / float64(len(calls))}}
	}
}

// validate fails if what was measured is not the illness: the load was too low, or calls were bad before the onset.
func (d *deployment) validate(t *testing.T, times timeline) {
	t.Helper()
	calls := d.load.Results()
	if due := int(times.end.Sub(times.start) / d.load.Every); len(calls) < due*95/100 {
		t.Errorf("%s: %d of %d calls were made: the run is invalid", d.system, len(calls), due)
	}
	if d.verdict == stays && d.illness == nil {
		return
	}
	before := load.Between(calls, times.start.Add(wellFor/2), times.onset.Add(-slowCall))
	if unwell := percentOf(before, func(r load.Result) bool { return isBad(r) || !d.atPreferred(r) }); unwell > 5 {
		t.Errorf("%s: %.0f %% of the calls were bad or went elsewhere before the onset: the run is invalid", d.system, unwell)
	}
}

// judge prints the line of one workload, whose first deployment is Causeway's, and fails if that misses a goal.
func (s scores) judge(t *testing.T, times timeline, deployments []*deployment) {
	t.Helper()
	line := fmt.Sprintf("%-22s", deployments[0].name)
	for _, d := range deployments {
		d.validate(t, times)
		if s[d.system] == nil {
			s[d.system] = map[measure][]float64{}
		}
		var parts []string
		for _, r := range d.readings(times) {
			parts = append(parts, r.String())
			if d.verdict != alsoLeaves {
				s[d.system][r.measure] = append(s[d.system][r.measure], r.value)
			}
			if d.system == Ours && r.misses() {
				t.Errorf("%s: missed: %s. Calls at %s, in percent of each %s from %s before the onset: %.0f", d.name, r, d.preferred(), shareWindow,
					times.onset.Sub(times.start).Round(time.Second), percentsByWindow(d.load.Results(), times.start, times.end, shareWindow, d.atPreferred))
			}
		}
		line += fmt.Sprintf(" %s: %-58s", d.system, strings.Join(parts, ", "))
	}
	fmt.Println(strings.TrimSpace(line))
}

func (r reading) misses() bool {
	if r.measure == firstShare {
		return r.value < minSplitShare || r.value > 100-minSplitShare
	}
	return !r.median && len(Missed([]Figure{{r.figure, r.value, r.unit}})) > 0
}

func (r reading) String() string {
	if r.unit == "ratio" {
		return fmt.Sprintf("%s %.2f", r.label, r.value)
	}
	return fmt.Sprintf("%s %.1f %s", r.label, r.value, strings.Replace(r.unit, "percent", "%", 1))
}

// print gives each figure with its goal and haproxy's value.
func (s scores) print(t *testing.T) {
	t.Helper()
	for _, m := range []measure{badCalls, amplification, leaveTime, falseMoves, returnTime, swing} {
		if len(s[Ours][m]) == 0 {
			continue
		}
		ours, theirs := m.sumUp(s[Ours][m]), ""
		if values := s[haproxy][m]; len(values) > 0 {
			theirs = fmt.Sprint("; haproxy: ", m.sumUp(values).Value)
		}
		fmt.Printf("%s (goal: at most %v%s)\n", ours, bounds[m.figure], theirs)
		for _, text := range Missed([]Figure{ours}) {
			t.Error(text)
		}
	}
}

func (m measure) sumUp(values []float64) Figure {
	value := slices.Max(values)
	if m.median {
		value = median(values)
	}
	return Figure{m.figure, math.Round(value*1000) / 1000, m.unit}
}
