package failoverbench

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// inARow is how many requests must do well, one after the other, for clients to be well;
// see load.Recovery.
const inARow = 50

// Sample is what one system made of one fault.
type Sample struct {
	Fault, System string
	Run           int
	// Recovery is from the fault to when the first of inARow good requests was due; all of
	// the observed time without such a row, and then Recovered is false.
	Recovery  time.Duration
	Recovered bool
	// Stall is load.Stall of the requests that were due during the fault.
	Stall time.Duration
	// Failed are new connections that failed: due after the fault, or over before it. Cut are
	// those that were open at the fault. Slow are late ones; Requests are all.
	Failed, Cut, Slow, Requests int
}

// Judge makes a sample of the requests around a fault: limit is what a good one may take.
func Judge(results []load.Result, fault, end time.Time, limit time.Duration) Sample {
	s := Sample{Recovery: end.Sub(fault), Requests: len(results)}
	for _, r := range results {
		open := r.Scheduled.Before(fault) && r.Scheduled.Add(r.Latency).After(fault)
		switch {
		case r.Err != nil && open:
			s.Cut++
		case r.Err != nil:
			s.Failed++
		case r.Latency > limit:
			s.Slow++
		}
	}
	if took, ok := load.Recovery(load.Between(results, fault, end), fault, inARow, limit); ok {
		s.Recovery, s.Recovered = took, true
	}
	return s
}

// Well says whether all requests that were over before a fault were good ones.
func Well(results []load.Result, fault time.Time, limit time.Duration) bool {
	return !slices.ContainsFunc(results, func(r load.Result) bool {
		took := min(r.Latency, fault.Sub(r.Scheduled)) // so far
		return took > limit || r.Err != nil && r.Scheduled.Add(r.Latency).Before(fault)
	})
}

// Of are the samples of one fault and system, the quickest recovery first.
func Of(samples []Sample, fault, system string) []Sample {
	var out []Sample
	for _, s := range samples {
		if s.Fault == fault && s.System == system {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b Sample) int { return cmp.Compare(a.Recovery, b.Recovery) })
	return out
}

// Quantile is the q-quantile (nearest rank) of sorted samples' recoveries; 0 without any.
func Quantile(sorted []Sample, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[max(0, int(math.Ceil(q*float64(len(sorted))))-1)].Recovery
}

var columns = []string{"fault", "system", "run", "recovery_ms", "recovered", "failed", "cut", "slow", "requests", "stall_us"}

// WriteCSV keeps samples; ReadCSV reads them again.
func WriteCSV(w io.Writer, samples []Sample) error {
	rows := [][]string{columns}
	for _, s := range samples {
		rows = append(rows, []string{
			s.Fault, s.System, strconv.Itoa(s.Run), strconv.FormatFloat(millis(s.Recovery), 'f', 3, 64), strconv.FormatBool(s.Recovered),
			strconv.Itoa(s.Failed), strconv.Itoa(s.Cut), strconv.Itoa(s.Slow), strconv.Itoa(s.Requests), strconv.FormatInt(s.Stall.Microseconds(), 10),
		})
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// ReadCSV reads what WriteCSV wrote.
func ReadCSV(r io.Reader) ([]Sample, error) {
	rows, err := csv.NewReader(r).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 || !slices.Equal(rows[0], columns) {
		return nil, fmt.Errorf("not a file of samples, or an older one to remove: want the columns %v", columns)
	}
	var out []Sample
	for n, row := range rows[1:] {
		s := Sample{Fault: row[0], System: row[1]}
		ms, err := strconv.ParseFloat(row[3], 64)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n+2, err)
		}
		s.Recovery, s.Recovered = time.Duration(ms*float64(time.Millisecond)), row[4] == "true"
		var stall int
		for at, to := range map[int]*int{2: &s.Run, 5: &s.Failed, 6: &s.Cut, 7: &s.Slow, 8: &s.Requests, 9: &stall} {
			if *to, err = strconv.Atoi(row[at]); err != nil {
				return nil, fmt.Errorf("line %d: %w", n+2, err)
			}
		}
		s.Stall = time.Duration(stall) * time.Microsecond
		out = append(out, s)
	}
	return out, nil
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
