//go:build bench

package gatewaybench

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// Kept HTTP/1.1 connections take turns to send one request each pacedGap: 1,000 a second. Each has the
	// others' turns to get its response, so that a stall does not lower the rate.
	pacedConnections, pacedGap = 20, time.Millisecond
	// pacedRequests go through a pair in each round.
	pacedRequests = 2000
)

// addedLatency prints how much later than from nginx itself a response comes at a fixed rate: through a pair of
// proxies to a remote pod, and through one proxy to a local pod. A percentile is over the requests of all rounds.
// It also prints the pairs' processor time for a request at that rate.
func addedLatency(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	w.endpoint = w.webServer(http1)
	direct := &pair{name: string(noProxy), address: w.endpoint}
	remote := append([]*pair{w.httpGateways(http1), w.poolingHaproxy(http1, "haproxy_1thread", 1)}, w.traefiks()...)
	local := []*pair{w.localGateway(), w.localHaproxy()}
	all := slices.Concat(remote, local, []*pair{direct})
	took, cpu := map[*pair][]float64{}, costs{}
	for _, p := range all {
		w.paced(p) // fills the pools
	}
	turns(t, all, func(p *pair) {
		before := p.cpu()
		if took[p] = append(took[p], w.paced(p)...); slices.Contains(remote, p) {
			cpu.add(p, float64((p.cpu()-before).Microseconds())/(pacedRequests+pacedConnections))
		}
	})
	for _, percent := range []int{50, 99} {
		of := func(p *pair) float64 { return slices.Sorted(slices.Values(took[p]))[len(took[p])*percent/100] }
		added := func(p *pair) float64 { return of(p) - of(direct) }
		line(fmt.Sprintf("http1_direct_p%d", percent), of(direct), "us")
		for _, p := range remote {
			line(fmt.Sprintf("remote_added_p%d_%s", percent, p.name), added(p), "us")
		}
		for _, p := range local {
			line(fmt.Sprintf("local_added_p%d_%s", percent, p.name), added(p), "us")
		}
		line(fmt.Sprintf("remote_added_p%d_ratio", percent), added(remote[0])/added(remote[1]), "ratio")
	}
	for _, p := range remote {
		line("remote_slowest_"+p.name, slices.Max(took[p]), "us")
	}
	cpu.print("http1_paced_cpu", "us")
	line("http1_paced_cpu_ratio", cpu.ratio("haproxy_1thread"), "ratio")
	cpu.compareWithTraefiks("http1_paced")
}

// paced returns the microseconds that each of pacedRequests took.
func (w *world) paced(p *pair) []float64 {
	w.t.Helper()
	took, began := make([]float64, pacedRequests), time.Now()
	var clients errgroup.Group
	for first := range pacedConnections {
		clients.Go(func() error {
			c, err := w.west.dial(w.t.Context(), p.address)
			if err != nil {
				return err
			}
			defer func() { _ = c.Close() }()
			_ = c.SetDeadline(began.Add(time.Minute))
			responses := bufio.NewReader(c)
			err = fetchOnce(c, responses) // not timed: it pays for the connection
			for i := first; i < len(took) && err == nil; i += pacedConnections {
				time.Sleep(time.Until(began.Add(time.Duration(pacedConnections+i) * pacedGap)))
				sent := time.Now()
				err = fetchOnce(c, responses)
				took[i] = float64(time.Since(sent).Microseconds())
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		w.t.Fatalf("a request through %s has failed: %v", p.name, err)
	}
	return took
}

func fetchOnce(c io.Writer, responses *bufio.Reader) error {
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: web\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(responses, nil)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the status is %s", response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
