//go:build bench

package picker

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

var callRate = flag.Int("rate", 5000, "calls in each second of virtual time")

// load is the state of a service, and who calls it.
type load struct {
	name string
	// clients have affinity; 0 is a service without.
	clients int
	// The percentages of the pods that fail the health check, answer with errors, refuse, and are in the gateway's zone.
	unhealthy, failing, refusing, near int
}

// TestBenchPick measures all that a call costs here but its system calls: the pick, the choice of further pods after a
// refusal, and the verdicts.
func TestBenchPick(t *testing.T) {
	for _, l := range []load{
		{name: "healthy"},
		{name: "zone", near: 10},
		{name: "unhealthy", unhealthy: 90},
		{name: "failing", failing: 10},
		{name: "half_failing", failing: 50},
		{name: "refusing", refusing: 10},
		{name: "affinity", clients: 400},
		{name: "affinity_failing", clients: 400, unhealthy: 10, refusing: 20, failing: 30},
		{name: "affinity_many_clients", clients: 10_000},
		{name: "affinity_new_clients", clients: 1 << 24},
	} {
		t.Run(l.name, func(t *testing.T) {
			few, many := l.nanoseconds(t, 30), l.nanoseconds(t, 3000)
			fmt.Printf("pods_%[1]s_30 %.0[2]f ns\npods_%[1]s_3000 %.0[3]f ns\npods_%[1]s_ratio %.1[4]f x\n", l.name, few, many, many/few)
		})
	}
}

// service has the pods 10.0.x.y, where y is the pod's percentile.
func (l load) service(pods int) (*Watch, *table.Served) {
	served := &table.Served{Port: checkedPort, Affinity: l.clients > 0, Zones: []table.ServedZone{{Zone: "a", Keep: 1000}}}
	outcomes := map[string]error{}
	for i := range pods {
		percentile := 100 * i / pods
		address := fmt.Sprintf("10.0.%d.%d:80", i%100, percentile)
		served.Endpoints, outcomes[address] = append(served.Endpoints, address), nil
		if percentile < l.unhealthy {
			outcomes[address] = errors.New("status 500")
		}
		if percentile < l.near {
			served.Zones[0].Endpoints = append(served.Zones[0].Endpoints, address)
		}
	}
	slices.Sort(served.Endpoints)
	slices.Sort(served.Zones[0].Endpoints)
	c := new(check)
	c.served.Store(served)
	c.result.Store(new(checkResult).next(*served, outcomes))
	w := &Watch{checks: checks{checkedPort.Service: c}}
	w.SetZone("a")
	return w, served
}

// nanoseconds is the mean of a call in the 30 s after the pods have begun to fail or refuse.
func (l load) nanoseconds(t *testing.T, pods int) float64 {
	const warmUp, span = 15 * time.Second, 30 * time.Second
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	w, served := l.service(pods)
	now, step := time.Duration(1), time.Second/time.Duration(*callRate)
	for ; now < warmUp; now += step {
		load{clients: l.clients}.call(t, w, served, now)
	}
	before := threadCPU(t)
	for ; now < warmUp+span; now += step {
		l.call(t, w, served, now)
	}
	return float64(threadCPU(t)-before) / float64(span/step)
}

func (l load) call(t *testing.T, w *Watch, served *table.Served, now time.Duration) {
	n := rand.IntN(max(1, l.clients))
	r := endpoint.Request{Cluster: "eu-west", Client: netip.AddrFrom4([4]byte{11, byte(n >> 16), byte(n >> 8), byte(n)})}
	p, err := w.pickAt(now, served, r, nil)
	if err != nil {
		t.Fatal(err)
	}
	switch percentile := int(p.Pod.at.Addr().As4()[3]); {
	case percentile < l.refusing:
		p.service.shortlist(p.Pod, r, served.Affinity, nil, now)
		p.call.End(now, degraded.Refused)
		p.unreached = true
	case percentile < l.failing:
		p.call.End(now, degraded.Failed)
	default:
		p.call.End(now, degraded.Served)
	}
	p.release()
}

func threadCPU(t *testing.T) time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Nano())
}
