//go:build bench

package gatewaybench

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	program      = flag.String("gateway", "", "the causeway-gateway that is measured")
	gatewayFlags = flag.String("gateway-flags", "", "further flags for it, separated by spaces")
	rounds       = flag.Int("rounds", 7, "how often the pairs take turns in each comparison")
	out          = flag.String("out", "", "directory in which each round's values are kept; empty keeps none")
	profiles     = flag.String("profiles", "", "directory for profiles of our gateways' CPU and heap; empty is none")
	samples      = flag.Int("profile-samples", 3000, "how many samples the CPU profiles of a pair have together, at least")
)

func line(name string, value float64, unit string) { fmt.Printf("%s %.3f %s\n", name, value, unit) }

// costs are what each pair has needed per unit of work, a value for each round.
type costs map[string][]float64

func (c costs) add(p *pair, v float64) { c[p.name] = append(c[p.name], v) }

func median(vs []float64) float64 {
	vs = slices.Sorted(slices.Values(vs))
	return (vs[(len(vs)-1)/2] + vs[len(vs)/2]) / 2
}

// print says each pair's median, and keeps what it is made of.
func (c costs) print(name, unit string) {
	c.keep(name, unit)
	for _, who := range []string{"causeway", "no_rules", "previous", "haproxy", "haproxy_1thread", "haproxy_queue", "traefik", "traefik_fast", "nginx", "relay", "cleartext", "direct", "alone"} {
		if vs := c[who]; len(vs) > 0 {
			line(name+"_"+who, median(vs), unit)
		}
	}
}

func (c costs) keep(name, unit string) {
	if *out == "" {
		return
	}
	data, err := json.Marshal(map[string]any{"name": name, "unit": unit, "go": runtime.Version(), "rounds": c})
	if err := errors.Join(err, os.MkdirAll(*out, 0o755), os.WriteFile(filepath.Join(*out, "gateway-"+name+".json"), data, 0o644)); err != nil {
		panic(err) // a figure without its samples is none
	}
}

// ratio is the median of ours over who's, round by round.
func (c costs) ratio(who string) float64 { return median(c.ratios(who)) }

func (c costs) ratios(who string) (rs []float64) {
	for i, v := range c["causeway"] {
		rs = append(rs, v/c[who][i])
	}
	return rs
}

const moreIsBetter, lessIsBetter = true, false

// compare says the ratio to the better peer, and between what it lies with 95 % confidence, by the
// percentile bootstrap (Efron and Tibshirani, "An Introduction to the Bootstrap", chapter 13).
func (c costs) compare(name string, more bool) {
	rs := c.ratios("haproxy")
	if other := c.ratios("nginx"); median(other) < median(rs) == more {
		rs = other
	}
	random := rand.New(rand.NewPCG(0, 0)) //nolint:gosec // the same samples give the same figures
	medians, drawn := make([]float64, 10_000), make([]float64, len(rs))
	for i := range medians {
		for j := range drawn {
			drawn[j] = rs[random.IntN(len(rs))]
		}
		medians[i] = median(drawn)
	}
	slices.Sort(medians)
	line(name, median(rs), "ratio")
	line(name+"_low", medians[len(medians)/40], "ratio")
	line(name+"_high", medians[len(medians)-1-len(medians)/40], "ratio")
}

// turns lets each pair do its work in every round, in another order each time.
func turns(t *testing.T, pairs []*pair, work func(*pair)) {
	t.Helper()
	for r := range *rounds {
		for i := range pairs {
			work(pairs[(i+r)%len(pairs)])
		}
	}
	for _, p := range pairs {
		profileWork(t, p, work)
	}
}

const (
	// samplePeriod is the CPU time for which Go's profiler takes one sample.
	samplePeriod = 10 * time.Millisecond
	// maxProfiles ends the profiling of a workload that hardly uses the CPU.
	maxProfiles = 150
)

// profileWork repeats a pair's work until its profiles have enough samples. `go tool pprof` merges them.
// The work gets the pair under another name, so that what it measures meanwhile enters no figure.
func profileWork(t *testing.T, p *pair, work func(*pair)) {
	t.Helper()
	if !p.profiled() {
		return
	}
	renamed := *p
	renamed.name += "_profiled"
	var sampled time.Duration
	for part := 0; part < maxProfiles && sampled < time.Duration(*samples)*samplePeriod; part++ {
		done, before := make(chan struct{}), p.cpu()
		go func() {
			defer close(done)
			saveProfiles(t, p, "profile?seconds=2", fmt.Sprintf("%s.%d.cpu", p.name, part))
			sampled += p.cpu() - before
		}()
		repeatUntil(done, func() { work(&renamed) })
	}
	saveMemoryProfiles(t, p)
}

// repeatUntil returns after done has been closed, even if work ends the test.
func repeatUntil(done <-chan struct{}, work func()) {
	defer func() { <-done }()
	for {
		select {
		case <-done:
			return
		default:
			work()
		}
	}
}

// profiled says whether profiles are wanted, and the pair is two gateways of the current version.
func (p *pair) profiled() bool {
	return *profiles != "" && p.name != string(previous) && p.egress.admin != "" && p.receive.admin != ""
}

// profile takes the profiles of a load that cannot be repeated: 2 s of the CPU, and then the heap.
func profile(t *testing.T, p *pair) {
	t.Helper()
	if p.profiled() {
		saveProfiles(t, p, "profile?seconds=2", "cpu")
		saveMemoryProfiles(t, p)
	}
}

func saveMemoryProfiles(t *testing.T, p *pair) {
	saveProfiles(t, p, "heap", "heap")
	saveProfiles(t, p, "heap?debug=1", "txt")
	saveProfiles(t, p, "mutex", "mutex")
}

// saveProfiles fetches a profile from both gateways at once. Any goroutine may call it.
func saveProfiles(t *testing.T, p *pair, what, suffix string) {
	var wg sync.WaitGroup
	for side, at := range map[string]proxy{"egress": p.egress, "ingress": p.receive} {
		wg.Go(func() {
			file := filepath.Join(*profiles, strings.ReplaceAll(t.Name(), "/", "-")+"-"+side+"."+suffix)
			if err := errors.Join(os.MkdirAll(*profiles, 0o755), fetch("http://"+at.admin+"/debug/pprof/"+what, file)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}

// explain logs what our egress counts of its attempts.
func (w *world) explain(p *pair) {
	if p.egress.admin == "" {
		return
	}
	err := w.west.do(func() error {
		c, err := net.Dial("tcp", p.egress.admin)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		_, _ = io.WriteString(c, "GET /metrics HTTP/1.0\r\n\r\n")
		lines := bufio.NewScanner(c)
		for lines.Scan() {
			if l := lines.Text(); strings.HasPrefix(l, "causeway_egress_") || strings.HasPrefix(l, "causeway_tunnel_dials") || strings.HasPrefix(l, "causeway_resilience") {
				w.t.Log(l)
			}
		}
		return nil
	})
	if err != nil {
		w.t.Log(err)
	}
}

func fetch(url, file string) error {
	answer, err := http.Get(url) //nolint:gosec // our own process
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	_, err = io.Copy(f, answer.Body)
	return err
}
