package faults

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// Each cluster of the second region bears bears connections at a time. Each connection of this
// row lasts a second, so that clients at one rate have as many open as they begin in a second:
// its own take 60 % of it, and those whose region is lost would need all of it.
const (
	bears     = 20
	ownEvery  = time.Second / 12
	loseEvery = time.Second / bears
	overloads = 15 * time.Second
)

// overload loses the first region, and with it sends more to the second than that can take. Its
// own clients must not suffer, and as many of the others as it has room for are served.
func overload(x *strike) {
	able := x.clusters(second)
	export := func(args ...string) {
		for _, name := range able {
			_, err := x.cluster(name).Kubectl(x.ctx, nil, append([]string{"-n", "shop"}, args...)...)
			x.must(err)
		}
	}
	export("annotate", "serviceexport", "checkout", fmt.Sprintf("%s=%d", api.AnnotationEndpointConnections, bears/2))
	defer export("annotate", "serviceexport", "checkout", api.AnnotationEndpointConnections+"-")
	export("wait", "serviceexport", "checkout", "--for=jsonpath={.status.conditions[?(@.type==\""+api.ConditionCapacityValid+"\")].reason}="+api.ReasonCapacityStated, "--timeout=60s")

	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	defer func() { cancel(); wg.Wait() }()
	callers := map[string]*load.Recorder{consumer: {Every: loseEvery / time.Duration(len(able)), Timeout: within(patience), Do: x.stays(consumer)}}
	for _, name := range able {
		callers[name] = &load.Recorder{Every: ownEvery, Timeout: within(patience), Do: x.stays(name)}
	}
	for _, r := range callers {
		wg.Go(func() { r.Run(ctx) })
	}
	<-time.After(2 * steady)
	x.fault = time.Now()
	heal := isolate(x)
	<-time.After(overloads)
	healed := time.Now()
	heal()
	if err := x.awaitFirst(within(wayHome)); err != nil {
		x.t.Errorf("after the fault: %v", err)
	}
	cancel()
	wg.Wait()

	for name, r := range callers {
		keep(x.t, fmt.Sprintf("row-%d-%s-%s.csv", x.row, x.name, name), func(f *os.File) error { return load.WriteCSV(f, x.fault, r.Results()) })
	}
	settled := x.fault.Add(within(time.Second)) // until then nobody knows
	others := load.Between(callers[consumer].Results(), settled, healed)
	var mine []load.Result
	for _, name := range able {
		own := load.Between(callers[name].Results(), x.fault, healed)
		x.staysHome(name, own)
		mine = append(mine, own...)
	}
	x.figure("own_requests", float64(len(mine)), "requests")
	x.figure("own_requests_failed", float64(load.Failed(mine)), "requests")
	if failed := load.Failed(mine); failed*1000 > len(mine) {
		x.t.Errorf("%d of %d requests of the second region's own clients failed", failed, len(mine))
	}
	served := len(others) - load.Failed(others)
	x.figure("others_served", 100*float64(served)/float64(max(1, len(others))), "percent")
	// There is room for 8 of 20. Half of that is little, and not nothing.
	if served*5 < len(others) {
		x.t.Errorf("%d of %d requests of clients who have lost their region were served, and there was room for 8 of 20", served, len(others))
	}
}

// staysHome sees to it that a cluster's own clients were served by nobody else.
func (x *strike) staysHome(cluster string, results []load.Result) {
	for _, r := range results {
		if r.Err == nil && clusterOf(r.Served) != cluster {
			x.t.Errorf("a client of %s was sent to %s", cluster, r.Served)
			return
		}
	}
}

// stays is a request that keeps its connection for a second. It is answered at once: late answers would make the
// cluster seem ill, and its gateways would compare it with others.
func (x *strike) stays(cluster string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		conn, err := x.clients[cluster].Dial(ctx)
		if err != nil {
			return "", err
		}
		defer func() { _ = conn.Close() }()
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		defer stop()
		if _, err := conn.Write([]byte("GET / HTTP/1.1\r\nHost: checkout.shop.svc\r\n\r\n")); err != nil {
			return "", err
		}
		served, err := load.ReadAnswer(bufio.NewReader(conn))
		if err == nil {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
		}
		return served, err
	}
}
