//go:build bench

package fleetbench

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/gateway/admin"
)

var (
	peerCounts  = flag.String("peers", "10,100,250", "numbers of peer clusters, separated by commas; each gets a new federation")
	services    = flag.Int("services", 1000, "services that the measured cluster imports")
	idleFor     = flag.Duration("idle-for", 30*time.Second, "how long the idle processes are watched")
	sizeTimeout = flag.Duration("size-timeout", 15*time.Minute, "bounds the run at one size")
	profiles    = flag.String("profiles", "", "directory for profiles of the operator and the gateway; empty takes none")
)

// TestBenchFleet prints each size's figures with the size as a suffix, then those of the largest without one.
func TestBenchFleet(t *testing.T) {
	sizes, bySize := parseSizes(t), map[int][]figure{}
	for _, peers := range sizes {
		if !t.Run(strconv.Itoa(peers), func(t *testing.T) { bySize[peers] = measure(t, peers) }) {
			return
		}
	}
	for _, f := range bySize[slices.Max(sizes)] {
		f.print("")
	}
	if bySize[10] != nil && bySize[100] != nil {
		growth(bySize[10], bySize[100]).print("")
	}
}

func parseSizes(t *testing.T) (sizes []int) {
	least, most := len(regions), gossip.DefaultConfig().MaxClusters-1
	for word := range strings.SplitSeq(*peerCounts, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < least || n > most {
			t.Fatalf("-peers has %q: want numbers from %d to %d", word, least, most)
		}
		sizes = append(sizes, n)
	}
	return sizes
}

// measure takes one federation through its phases: the peers join, their services are imported, nothing
// happens, the operator is replaced, and two regions are lost.
func measure(t *testing.T, peers int) (figures []figure) {
	note := func(name string, value float64, unit string) {
		figures = append(figures, figure{name, unit, value})
		figures[len(figures)-1].print(fmt.Sprintf("_%d", peers))
	}
	ctx, cancel := context.WithTimeout(t.Context(), *sizeTimeout)
	defer cancel()
	f := newFleet(ctx, t)
	first, gateway := f.home.operatorPod().Process, f.home.gatewayPod().Process

	must(t, f.join(ctx, layOut(peers, *services)))
	must(t, f.home.awaitPeers(ctx, peers))
	joined := first.CPU()
	note("join_cpu_s", joined.Seconds(), "s")

	must(t, f.home.cluster.Apply(ctx, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+namespace+"}"))
	epoch := f.awaitRoutes(ctx, 0)
	must(t, f.home.awaitControllers(ctx))
	note("import_cpu_s", (first.CPU() - joined).Seconds(), "s")

	must(t, f.home.awaitRouted(ctx))
	saved := f.profile(ctx, "idle", *idleFor)
	idle := corePercent(*idleFor, first, gateway)
	saved()
	note("idle_core_percent", idle[0], "percent")
	note("gateway_idle_core_percent", idle[1], "percent")
	firstMiB := f.peakMiB(first)

	note("start_s", f.replaceOperator(ctx, epoch).Seconds(), "s")
	second := f.home.operatorPod().Process
	must(t, f.home.awaitControllers(ctx))
	note("start_cpu_s", second.CPU().Seconds(), "s")

	must(t, f.home.occupy(ctx))
	note("region_loss_to_table_ms", f.failOver(ctx, regions[0], regions[1]).Seconds()*1000, "ms")
	note("unused_region_loss_to_table_ms", f.failOver(ctx, regions[1], regions[2]).Seconds()*1000, "ms")

	note("operator_mib", max(firstMiB, f.peakMiB(second)), "MiB")
	note("gateway_mib", f.peakMiB(gateway), "MiB")
	return figures
}

// awaitRoutes waits until an operator of a later epoch knows all peers and has given the gateway a complete table.
// It returns that epoch.
func (f *fleet) awaitRoutes(ctx context.Context, after uint64) (epoch uint64) {
	_, err := f.home.awaitTable(ctx, func(c admin.Config) error {
		if epoch = c.Version.Epoch; epoch <= after {
			return fmt.Errorf("the table is of epoch %d", epoch)
		}
		return complete(c)
	})
	must(f.t, err)
	must(f.t, f.home.awaitPeers(ctx, len(f.peers)))
	return epoch
}

// replaceOperator stops the operator, and returns how long a new process takes to do its work.
func (f *fleet) replaceOperator(ctx context.Context, epoch uint64) time.Duration {
	must(f.t, f.home.operatorPod().Delete(ctx))
	began := time.Now()
	must(f.t, f.mesh.StartOperator(ctx, f.home.cluster, 1))
	f.lowerPriority(measuredNice, f.home.operatorPod().Process)
	defer f.profile(ctx, "start", eventSpan)()
	f.awaitRoutes(ctx, epoch)
	return time.Since(began)
}

// failOver cuts off the region that all routes prefer, and returns how long the gateway's table takes to prefer the next.
func (f *fleet) failOver(ctx context.Context, from, to region) time.Duration {
	_, err := f.home.awaitTable(ctx, sendsTo(from))
	must(f.t, err)
	defer f.profile(ctx, "loss-"+string(from.name), eventSpan)()
	lost, err := f.lose(from)
	must(f.t, err)
	moved, err := f.home.awaitTable(ctx, sendsTo(to))
	must(f.t, err)
	return moved.Sub(lost)
}
