package failoverbench

import (
	"fmt"
	"math"
	"strconv"
)

// The systems that are measured.
const (
	Ours    = "causeway"
	Default = "haproxy-default" // check: every 2 s, three failures
	Tuned   = "haproxy-tuned"   // check inter 200ms fall 3

	// Causeway with other clients than one connection for each request, and with a first region that only dials out.
	KeptGET  = "causeway-get"
	KeptPOST = "causeway-post"
	Outbound = "causeway-outbound"
	// Busy is Causeway beside a busy loop on each core.
	Busy = "causeway-busy"
)

// peers are the others, by the names of their figures.
var peers = []struct{ name, system string }{{"haproxy_default", Default}, {"haproxy_tuned", Tuned}}

// Faults are what is injected, by the names of their figures.
var Faults = []string{"crash", "blackhole", "region_loss", "oneway"}

// silent are the faults that nothing announces: a crash is refused at once, which any
// proxy sees.
var silent = Faults[1:]

// Figure is a line of the benchmark's output.
type Figure struct {
	Name  string
	Value float64
	Unit  string
}

func (f Figure) String() string {
	return fmt.Sprintf("%s %s %s", f.Name, strconv.FormatFloat(math.Round(f.Value*1000)/1000, 'f', -1, 64), f.Unit)
}

// Summary are the figures of samples. Ratios are the worst silent fault's, of medians:
// haproxy with default checks is given few runs, for it needs long ones.
func Summary(samples []Sample) []Figure {
	var out []Figure
	failed, runs := 0, 0
	for _, fault := range Faults {
		ours := Of(samples, fault, Ours)
		if len(ours) == 0 {
			continue
		}
		if runs == 0 || len(ours) < runs {
			runs = len(ours)
		}
		for _, s := range ours {
			failed += s.Failed
		}
		for _, q := range []struct {
			name string
			of   float64
		}{{"p50", 0.5}, {"p99", 0.99}, {"max", 1}} {
			out = append(out, Figure{fault + "_" + q.name + "_ms", millis(Quantile(ours, q.of)), "ms"})
		}
		for _, peer := range peers {
			if theirs := Of(samples, fault, peer.system); len(theirs) > 0 {
				out = append(out, Figure{fault + "_" + peer.name + "_p50_ms", millis(Quantile(theirs, 0.5)), "ms"})
			}
		}
	}
	out = append(out, Figure{"failed_new_connections", float64(failed), "connections"})
	for _, peer := range peers {
		if worst := worstRatio(samples, peer.system); worst > 0 {
			out = append(out, Figure{"vs_" + peer.name + "_ratio", worst, "ratio"})
		}
	}
	return append(append(out, stalls(samples)...), Figure{"runs", float64(runs), "runs"})
}

// bounds are what is wanted at most.
var bounds = map[string]float64{
	"crash_p99_ms": 150, "blackhole_p99_ms": 1000, "region_loss_p99_ms": 1000, "oneway_p99_ms": 1500,
	"vs_haproxy_default_ratio": 0.2, "vs_haproxy_tuned_ratio": 1,
	"stall_ms": 250, "busy_stall_ms": 300, "stall_vs_haproxy_tuned_ratio": 0.25, "outbound_stall_ms": 400, "failed_new_connections": 0, "false_moves_percent": 0.1,

	"brownout_worst_bad_percent": 2, "brownout_retry_amplification": 1.25, "brownout_leave_s": 5, "brownout_return_s": 60,
	"brownout_split_swing_percent": 40,
}

// Missed are the figures beyond what is wanted, in sentences.
func Missed(figures []Figure) []string {
	var out []string
	for _, f := range figures {
		if most, bound := bounds[f.Name]; bound && f.Value > most {
			out = append(out, fmt.Sprintf("missed: %s, at most %v is wanted", f, most))
		}
	}
	return out
}

// worstRatio is our median recovery to theirs, of the silent fault where we do worst; 0
// without samples of both.
func worstRatio(samples []Sample, system string) (worst float64) {
	for _, fault := range silent {
		ours, theirs := Of(samples, fault, Ours), Of(samples, fault, system)
		if len(ours) == 0 || len(theirs) == 0 || Quantile(theirs, 0.5) == 0 {
			continue
		}
		worst = max(worst, float64(Quantile(ours, 0.5))/float64(Quantile(theirs, 0.5)))
	}
	return worst
}
