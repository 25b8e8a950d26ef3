//go:build bench

package gatewaybench

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

const (
	waitingRequests = 5000
	// pollFor is shorter than the time after which an idle stream gives its credit back.
	pollFor = 4 * time.Second
	// chartMemory is the limit that the chart gives a gateway.
	chartMemory = "GOMEMLIMIT=460MiB"
)

// TestBenchWaiting: the download of TestBenchLongLink, alone and beside 5,000 long polls of another service.
// The goal of waiting_download_ratio is at least 0.8.
func TestBenchWaiting(t *testing.T) {
	rate := costs{}
	freshTurns(t, []contender{current, "alone"}, func(t *testing.T, c contender) {
		w, _ := newLinkedWorld(t, longRoundTrip)
		w.env = []string{chartMemory}
		var waiting atomic.Int64
		polls := w.export("polls", w.pollServer(&waiting))
		polls.appProtocol = "kubernetes.io/h2c"
		p := w.gateways(current, eastOnly, w.export("bulk", w.endpoint), polls)
		allWait := func() {
			polltest.Eventually(t, time.Minute, func() string {
				if n := waiting.Load(); c == current && n < waitingRequests*95/100 { // the others are on the link
					return fmt.Sprintf("%d requests wait", n)
				}
				return ""
			})
		}
		if c == current {
			w.run(w.west, w.find("h2load"), "-n", "1000000", "-c", "100", "-m", fmt.Sprint(waitingRequests/100), "-r", "1", "--rate-period", "40ms", "http://"+polls.egress+"/")
		}
		allWait()
		stream := w.newDownloads(p.address, 1)
		time.Sleep(*longRamp)
		rate.add(&pair{name: string(c)}, stream.rate(func() { time.Sleep(*longFor) }))
		allWait()
	})
	if rate.paired("alone") {
		rate.print("waiting_download_rate", "Mbit/s")
		line("waiting_download_ratio", rate.ratio("alone"), "ratio")
	}
}

// pollServer answers each request after pollFor, and counts those that wait.
func (w *world) pollServer(waiting *atomic.Int64) string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		waiting.Add(1)
		time.Sleep(pollFor)
		waiting.Add(-1)
	})}
	server.Protocols.SetUnencryptedHTTP2(true)
	w.t.Cleanup(func() { _ = server.Close() })
	w.work.Go(func() { _ = server.Serve(l) })
	return l.Addr().String()
}
