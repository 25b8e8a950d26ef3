//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	// The zones of the consumer's workers. Each has a pod of the service "near" and a load, both with the zone's name.
	zoneA, zoneB = "eu-west-1a", "eu-west-1b"
	// The other loads: the peer calls "near", and a pod in zoneA calls the peer by a bound Service.
	fromPeer, toPeer = "from-peer", "to-peer"

	// zoneEvery is the interval of each load. Twice the rate saturates two cores that run four nodes.
	zoneEvery = 250 * time.Millisecond

	minPercentInZone = 95
	gatewaySet       = "statefulset/causeway-gateway"
	sameZone         = ", trafficDistribution: PreferSameZone"
)

func zoneNodes() map[string]string {
	return map[string]string{zoneA: kind.Prefix + consumer + "-worker", zoneB: kind.Prefix + consumer + "-worker2"}
}

// zonesStory runs with the chart's defaults.
func zonesStory(t *testing.T) {
	if layout() != zonesLayout {
		t.Skip("it needs a cluster with workers, and one peer: make e2e-kind RUN=Zones")
	}
	playStory(t,
		chapter{"AClusterSpansTwoZones", zonesInstall},
		chapter{"CallsStayInTheirZone", callsStayInZone},
		chapter{"AZoneIsDrained", drainZone},
		chapter{"AZoneDrillPasses", drillZone},
		chapter{"GatewaysScaleUpAndDown", scaleGateways},
		chapter{"BothWorkersAreDrained", drainWorkers},
	)
}

func zonesInstall(t *testing.T) {
	for zone, node := range zoneNodes() {
		kubectl(t, consumer, "label", "node", node, "--overwrite", "topology.kubernetes.io/zone="+zone)
		kubectl(t, consumer, "uncordon", node) // after a run that failed
	}
	federate(t, []string{consumer})
	// Before any load: the CoreDNS pods that this replaces lose queries as they stop.
	story.Contains(t, ctl(t, consumer, "check --wait 90s"), "dns-shutdown", "lameduck 25s")
	slowDownDNS(t)
	s := shop(t)
	s.start(lost, kind.Pod{Name: "far", App: "far"})
	s.start(consumer, kind.Pod{Name: zoneA, App: "near", Node: zoneNodes()[zoneA]}, kind.Pod{Name: zoneB, App: "near", Node: zoneNodes()[zoneB]})
	s.export(lost, "far", fmt.Sprintf(tcpSpec, "far")+sameZone)
	s.export(consumer, "near", fmt.Sprintf(tcpSpec, "near")+sameZone)
	s.export(consumer, "near-http", fmt.Sprintf(httpSpec, "near")+sameZone)
	s.awaitImport(consumer, "far")
	s.awaitImport(consumer, "near")
	s.awaitImport(lost, "near-http")
	ctl(t, consumer, "bind shop/far")
	settled(t)
	passesChecks(t, consumer, nil, "dns", "link", "region-loss")
}

// zoneLoads starts the loads unless they run, and returns them once each is answered from where it should be.
// They run until the clusters go, because starting pods disturbs the chapters.
func zoneLoads(t *testing.T) map[string]*kind.Load {
	t.Helper()
	s, loads := shop(t), map[string]*kind.Load{}
	for _, l := range []struct{ name, cluster, node, host string }{
		{zoneA, consumer, zoneNodes()[zoneA], s.imported("near")},
		{zoneB, consumer, zoneNodes()[zoneB], s.imported("near")},
		{toPeer, consumer, zoneNodes()[zoneA], s.plain("far")},
		{fromPeer, lost, kind.Node(lost), s.imported("near-http")},
	} {
		var err error
		if loads[l.name], err = lab.StartPostsOn(within(t, 2*time.Minute), l.cluster, l.node, l.name, "http://"+l.host, zoneEvery); err != nil {
			t.Fatal(err)
		}
	}
	for name, answer := range map[string]string{zoneA: consumer + "/" + zoneA, zoneB: consumer + "/" + zoneB, toPeer: lost + "/", fromPeer: consumer + "/"} {
		awaitAnswers(t, loads[name], answer, 10)
	}
	return loads
}

// awaitAnswers waits until the answers to a load's last n requests all begin with prefix.
func awaitAnswers(t *testing.T, l *kind.Load, prefix string, n int) {
	t.Helper()
	if err := l.AwaitAnswers(within(t, time.Minute), prefix, n); err != nil {
		t.Fatal(err)
	}
}

// noneFailedSince judges all loads together.
func noneFailedSince(t *testing.T, name string, loads map[string]*kind.Load, begin time.Time) {
	t.Helper()
	var all []load.Result
	for _, one := range slices.Sorted(maps.Keys(loads)) {
		results := since(t, loads[one], name+"-"+one, begin)
		if len(results) == 0 {
			t.Errorf("%s made no request meanwhile", one)
		}
		all = append(all, results...)
	}
	noneFailed(t, name, all)
}

// callsStayInZone calls from both zones at once: from one alone, a part of the calls would rightly leave it.
func callsStayInZone(t *testing.T) {
	const calls = 100 // from each zone
	loads, begin := zoneLoads(t), time.Now()
	for protocol, name := range map[string]string{"tcp": "near", "http": "near-http"} {
		var stayed atomic.Int64
		var group errgroup.Group
		for zone := range zoneNodes() {
			group.Go(func() error {
				lines, err := lab.Probe(t.Context(), consumer, "shop", zone, "get", "-n", strconv.Itoa(calls), "-pause", "150ms", "http://"+shop(t).imported(name)+".")
				stayed.Add(int64(len(slices.DeleteFunc(lines, func(line string) bool { return line != consumer+"/"+zone }))))
				return err
			})
		}
		if err := group.Wait(); err != nil {
			t.Fatal(err)
		}
		percent := 100 * float64(stayed.Load()) / (2 * calls)
		figure(t, "zone_local_percent_"+protocol, percent, "%")
		if percent < minPercentInZone {
			t.Errorf("%s: %.1f %% of the calls stayed in their zone, want %d %%", protocol, percent, minPercentInZone)
		}
	}
	noneFailedSince(t, "zones", loads, begin)
}

func drainZone(t *testing.T) {
	loads, begin := zoneLoads(t), time.Now()
	ctlIn(lost).Fails(t, "drain zone eu-west-1z", "eu-west-1z", "known zones: "+zoneA+", "+zoneB)
	t.Log("\n" + ctl(t, lost, "simulate --lose zone="+zoneA))
	preview := ctlIn(lost).With(zoneA).Exits(t, 2, "drain zone --preview")
	t.Log("\n" + preview)
	story.Contains(t, preview, "in "+consumer+": gateways causeway-gateway-", "ready pods of exports: 2")

	story.Contains(t, ctl(t, lost, "drain zone", zoneA), "is active")
	for _, name := range []string{zoneA, fromPeer} {
		awaitAnswers(t, loads[name], consumer+"/"+zoneB, 25)
	}
	awaitOutput(t, consumer, zoneB, "--namespace", "shop", "get", "endpointslice", "far-causeway-ipv4", "--output", "jsonpath={.endpoints[?(@.conditions.ready==true)].zone}")
	ctlIn(lost).Fails(t, "drain zone "+zoneB, zoneB+" is the last zone with gateways of cluster "+consumer)

	ctl(t, lost, "undrain zone", zoneA)
	awaitAnswers(t, loads[zoneA], consumer+"/"+zoneA, 25)
	noneFailedSince(t, "zone-drain", loads, begin)
}

func drillZone(t *testing.T) {
	loads := zoneLoads(t)
	file := writeDrill(t, unique("zone"), fmt.Sprintf("target: {zone: {cluster: %s, name: %s}}, duration: 10s, objectives: {recoveryTime: 1500ms, maxErrorRate: 0%%}", consumer, zoneA))
	begin := time.Now()
	report := ctl(t, lost, "drill run -f", file)
	t.Log("\n" + report)
	story.Contains(t, report, "Passed")
	// Only the fault lets a caller in the zone meet the other zone's pod.
	if !slices.ContainsFunc(since(t, loads[zoneA], "zone-drill", begin), func(r load.Result) bool { return r.Served == consumer+"/"+zoneB }) {
		t.Errorf("the pod of %s stayed in use during the drill", zoneA)
	}
}

func scaleGateways(t *testing.T) {
	loads, begin := zoneLoads(t), time.Now()
	scale := func(replicas int) {
		kubectl(t, consumer, "--namespace", "causeway-system", "scale", gatewaySet, "--replicas", strconv.Itoa(replicas))
	}
	reachedByThePeer := func(replicas int) {
		awaitOutput(t, consumer, strings.TrimSpace(strings.Repeat("1 ", replicas)), "get", "meshfederation", "demo", "--output", "jsonpath={.status.gateways[*].reachedBy}")
	}
	scale(4)
	reachedByThePeer(4)
	if _, err := lab.Rollout(t.Context(), consumer, gatewaySet); err != nil {
		t.Fatal(err)
	}
	figure(t, "scale_up_s", time.Since(begin).Seconds(), "s")
	added := strings.Fields(kubectl(t, consumer, "--namespace", "causeway-system", "get", "pods", "causeway-gateway-2", "causeway-gateway-3",
		"--output", "jsonpath={.items[*].status.podIP}"))
	awaitInSlices(t, added, "ready")
	zoneLoads(t)

	scale(2)
	awaitInSlices(t, added, "terminating")
	kubectl(t, consumer, "--namespace", "causeway-system", "wait", "pods", "causeway-gateway-2", "causeway-gateway-3", "--for=delete", "--timeout=2m", "--request-timeout=0")
	reachedByThePeer(2)
	zoneLoads(t)
	noneFailedSince(t, "scaling", loads, begin)
}

// awaitInSlices waits until each gateway has been seen with a condition, both in the derived Service of shop/far and in the bound one.
func awaitInSlices(t *testing.T, addresses []string, condition string) {
	t.Helper()
	derived := shop(t).kubectl(consumer, "get", "serviceimport", "far", "--output", `jsonpath={.metadata.annotations.multicluster\.kubernetes\.io/derived-service}`)
	missing := map[string][]string{derived: slices.Clone(addresses), "far": slices.Clone(addresses)}
	err := kind.Await(within(t, time.Minute), "gateways that are "+condition, func(context.Context) error {
		text := shop(t).kubectl(consumer, "get", "endpointslices", "--output",
			`jsonpath={range .items[*]}{.metadata.labels.kubernetes\.io/service-name} {.endpoints[?(@.conditions.`+condition+`==true)].addresses[0]}{"\n"}{end}`)
		for line := range strings.Lines(text) {
			service, listed, _ := strings.Cut(line, " ")
			missing[service] = slices.DeleteFunc(missing[service], func(address string) bool { return slices.Contains(strings.Fields(listed), address) })
		}
		if len(missing[derived])+len(missing["far"]) > 0 {
			return fmt.Errorf("not seen: %v in %s, %v in far", missing[derived], derived, missing["far"])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// drainWorkers evicts all but the test's own pods.
func drainWorkers(t *testing.T) {
	loads, begin := zoneLoads(t), time.Now()
	for _, zone := range []string{zoneA, zoneB} {
		kubectl(t, consumer, "drain", zoneNodes()[zone], "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=5m", "--request-timeout=0",
			"--pod-selector", "app notin (near,"+strings.Join(slices.Collect(maps.Keys(loads)), ",")+")")
		kubectl(t, consumer, "uncordon", zoneNodes()[zone])
	}
	if _, err := lab.Rollout(t.Context(), consumer, gatewaySet); err != nil {
		t.Fatal(err)
	}
	noneFailedSince(t, "worker-drain", loads, begin)
}
