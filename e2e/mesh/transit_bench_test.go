//go:build bench

package mesh_test

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/load"
)

var cuts = flag.Int("cuts", 5, "how often TestBenchTransit cuts the link")

// TestBenchTransit cuts the link between a client in eu-west and the only exporter, us-east, while us-west relays.
func TestBenchTransit(t *testing.T) {
	s := newScene(t)
	s.kubectl(t, "us-west", "-n", "shop", "delete", "serviceexport", "checkout")
	s.relays(t, "us-west")
	links := s.emulated(t, "eu-west", "us-west") + s.emulated(t, "us-west", "us-east")
	var recoveries, ratios []float64
	var calls, failedAtCut, failedBack int
	for range *cuts {
		s.awaitNoRelayedPath(t)
		results, cut := s.under(t, 5*time.Second, func() { s.link(t, "eu-west<>us-east down") })
		recoveries, failedAtCut = append(recoveries, recoveredAfter(t, results, cut).Seconds()), failedAtCut+load.Failed(results)
		ratios = append(ratios, s.roundTripMS(t)/links)
		results, _ = s.under(t, 2*time.Second, func() {
			s.link(t, "eu-west<>us-east clear")
			story.AwaitText(t, "Reachable", func() string {
				members, trouble := s.members(t, "eu-west")
				return members["us-east"].Verdict + trouble
			})
		})
		calls, failedBack = calls+len(results), failedBack+load.Failed(results)
		if ms := s.roundTripMS(t); ms >= links {
			t.Errorf("a round trip takes %.0f ms after the link's return", ms)
		}
	}
	t.Logf("recoveries %.2f, ratios %.3f, %d calls on the way back", recoveries, ratios, calls)
	fmt.Printf("transit_failed_at_cut %d calls\n", failedAtCut)
	for _, f := range []struct {
		name, format string
		got, most    float64
	}{
		{"transit_recovery_s", "%.2f s", slices.Max(recoveries), 3},
		{"transit_latency_ratio", "%.3f x", slices.Max(ratios), 1.15},
		{"transit_failed_on_return", "%.0f calls", float64(failedBack), 0},
	} {
		if fmt.Printf("%s "+f.format+"\n", f.name, f.got); f.got > f.most {
			t.Errorf("missed: %s, at most %v is wanted", f.name, f.most)
		}
	}
}

// recoveredAfter is the time from the cut to the answer to the first of 50 calls in a row that succeed within a second.
func recoveredAfter(t *testing.T, results []load.Result, cut time.Time) time.Duration {
	t.Helper()
	due, ok := load.Recovery(results, cut, 50, time.Second)
	if !ok {
		t.Fatalf("no recovery: %d of %d calls have failed", load.Failed(results), len(results))
	}
	return due + load.Between(results, cut.Add(due), time.Now())[0].Latency
}

// roundTripMS is the median of requests on one new connection.
func (s *scene) roundTripMS(t *testing.T) float64 {
	t.Helper()
	conn, err := s.client.Dial(t.Context())
	noError(t, err)
	defer func() { _ = conn.Close() }()
	noError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	answers, took := bufio.NewReader(conn), make([]float64, 15)
	for i := range took {
		began := time.Now()
		_, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: checkout\r\n\r\n")
		noError(t, err)
		_, err = load.ReadAnswer(answers)
		noError(t, err)
		took[i] = time.Since(began).Seconds() * 1000
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// awaitNoRelayedPath keeps a cut from finding the paths of the one before.
func (s *scene) awaitNoRelayedPath(t *testing.T) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		for _, g := range s.Gateways["eu-west"] {
			if page := s.page(t, "eu-west", adminAddr(g), "/tunnels"); strings.Contains(page, `"Via"`) || !strings.Contains(page, "us-east") {
				<-time.After(time.Second)
				return page
			}
		}
		return ""
	})
}
