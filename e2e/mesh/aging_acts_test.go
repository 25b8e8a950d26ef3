package mesh_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// agingAct is one kind of act, and the clusters in which it can be played.
type agingAct struct {
	name     string
	clusters []string
	play     func(t *testing.T, cluster string)
}

// acts never restart the operators and the first gateway of one cluster: those processes grow old.
func (a *aging) acts() []agingAct {
	restarted := agingClustersBut(agingClusters[*agingSeed%3])
	return []agingAct{
		{"scale the gateways up and down", agingClusters, a.scale},
		{"restart a gateway", agingClusters, a.restartGateway},
		{"kill a gateway", agingClusters, a.killGateway},
		{"change the leader", restarted, a.changeLeader},
		{"roll the operators", restarted, a.rollOperators},
		{"export or unexport", agingClusters, a.toggleExport},
		{"bind or unbind", a.exporters["checkout"], a.toggleBinding},
		{"add or delete a route", agingClusters, a.toggleRoute},
		{"drain and undrain", a.exporters["checkout"], a.drain},
		{"add or lift a fence", agingClusters, a.toggleFence},
		{"rotate the leaves", agingClusters, func(t *testing.T, cluster string) { a.run(t, cluster, "trust", "rotate", "leaf", "--timeout=3m") }},
		{"cut a link", agingClusters, a.cutLink},
		{"cut one gateway's way out", []string{"us-west"}, a.cutGateway},
		{"bypass and undo", a.exporters["checkout"], a.bypass},
		{"stop all gateways", restarted, a.stopGateways},
		{"admit and remove a cluster", []string{agingAuthor}, a.removeGuest},
	}
}

func agingClustersBut(cluster string) []string {
	return slices.DeleteFunc(slices.Clone(agingClusters), func(c string) bool { return c == cluster })
}

func (a *aging) scale(t *testing.T, cluster string) {
	start := a.StartGateway
	if len(a.Gateways[cluster]) == mesh.Replicas {
		start = a.AddGateway
	}
	const more = 3 // each one that goes is a chance for a race
	for n := range more {
		noError(t, start(t.Context(), a.world.Clusters[cluster], mesh.Replicas+1+n))
	}
	added := a.Gateways[cluster][mesh.Replicas:]
	inUse := func() bool {
		return slices.ContainsFunc(added, func(p *testbed.Pod) bool { return a.proxies[cluster].leadsTo(shopImport("checkout"), p) })
	}
	a.awaitStatus(t)
	polltest.AwaitFor(t, agingLimit, "the added gateways to get clients", inUse)
	var deleting errgroup.Group
	for _, pod := range added {
		deleting.Go(func() error { return pod.Delete(t.Context()) })
	}
	polltest.AwaitFor(t, agingLimit, "the added gateways to lose their clients", func() bool { return !inUse() })
	exited := make(chan error, 1)
	go func() { exited <- deleting.Wait() }()
	a.starveOperators(t, cluster, exited)
}

// starveOperators gives the operators little CPU time until gateways have exited, as a saturated node does.
// They then read the last reports together with the end of each stream.
func (a *aging) starveOperators(t *testing.T, cluster string, exited <-chan error) {
	const runs, waits = 200 * time.Millisecond, 1500 * time.Millisecond
	for done := false; !done; {
		time.Sleep(runs)
		for _, pod := range a.Operators[cluster] {
			noError(t, pod.Process.Pause())
		}
		select {
		case err := <-exited:
			noError(t, err)
			done = true
		case <-time.After(waits):
		}
		for _, pod := range a.Operators[cluster] {
			noError(t, pod.Process.Continue())
		}
	}
}

func (a *aging) restartGateway(t *testing.T, cluster string) {
	noError(t, a.ReplaceGateway(t.Context(), a.world.Clusters[cluster], 2))
}

func (a *aging) killGateway(t *testing.T, cluster string) {
	a.traffic.setFaulty(true)
	a.Gateways[cluster][1].Process.Kill()
	a.restartGateway(t, cluster)
}

// stopGateways leaves a cluster without gateways. Its own Service goes on answering, bound or not.
func (a *aging) stopGateways(t *testing.T, cluster string) {
	a.traffic.setFaulty(true)
	var deleting errgroup.Group
	for _, pod := range a.runningGateways(cluster) {
		deleting.Go(func() error { return pod.Delete(t.Context()) })
	}
	noError(t, deleting.Wait())
	a.awaitOwnPods(t, cluster)
	others := agingClustersBut(cluster)
	eventually(t, agingLimit, func() string {
		return firstTrouble(others, func(from string) string { return a.misrouted(t, from, "checkout", others) })
	})
	for n := range mesh.Replicas {
		noError(t, a.StartGateway(t.Context(), a.world.Clusters[cluster], n+1))
	}
}

// bypass leaves the Service bound. No call may fail.
func (a *aging) bypass(t *testing.T, cluster string) {
	if !a.bound[cluster] {
		a.toggleBinding(t, cluster)
		a.awaitStatus(t)
	}
	a.run(t, cluster, "bypass", "shop/checkout", "--yes")
	a.awaitOwnPods(t, cluster)
	a.run(t, cluster, "bypass", "shop/checkout", "--undo", "--yes")
}

// awaitOwnPods waits until a cluster's Service checkout is answered there, without a gateway.
func (a *aging) awaitOwnPods(t *testing.T, cluster string) {
	t.Helper()
	proxy := a.proxies[cluster]
	eventually(t, agingLimit, func() string {
		if slices.ContainsFunc(a.Gateways[cluster], func(p *testbed.Pod) bool { return proxy.leadsTo("checkout", p) }) {
			return "the Service checkout still leads to a gateway of " + cluster
		}
		if got, err := proxy.call(t.Context(), "checkout"); got != cluster {
			return fmt.Sprintf("a call to the Service checkout in %s got %q (%v)", cluster, got, err)
		}
		return ""
	})
}

func (a *aging) changeLeader(t *testing.T, cluster string) {
	a.replaceOperator(t, cluster, true)
}

// rollOperators leaves a leader that has learned everything anew.
func (a *aging) rollOperators(t *testing.T, cluster string) {
	a.replaceOperator(t, cluster, false)
	a.awaitStatus(t)
	a.replaceOperator(t, cluster, true)
}

func (a *aging) replaceOperator(t *testing.T, cluster string, leading bool) {
	leader := a.leader(t, cluster)
	n := slices.IndexFunc(a.Operators[cluster], func(p *testbed.Pod) bool { return (p.Process == leader) == leading })
	noError(t, a.Operators[cluster][n].Delete(t.Context()))
	noError(t, a.StartOperator(t.Context(), a.world.Clusters[cluster], n+1))
}

func (a *aging) toggleExport(t *testing.T, cluster string) {
	exporters := a.exporters["offers"]
	if at, exports := slices.BinarySearch(exporters, cluster); exports {
		a.run(t, cluster, "unexport", "shop/offers")
		a.exporters["offers"] = slices.Delete(exporters, at, at+1)
	} else {
		a.run(t, cluster, "export", "shop/offers")
		a.exporters["offers"] = slices.Insert(exporters, at, cluster)
	}
}

func (a *aging) toggleBinding(t *testing.T, cluster string) {
	if a.bound[cluster] = !a.bound[cluster]; a.bound[cluster] {
		a.run(t, cluster, "bind", "shop/checkout", "--always")
	} else {
		a.run(t, cluster, "unbind", "shop/checkout")
	}
}

func (a *aging) toggleRoute(t *testing.T, cluster string) {
	if a.routed[cluster] = !a.routed[cluster]; !a.routed[cluster] {
		a.kubectl(t, cluster, "-n", "shop", "delete", "httproute", "catalog")
		return
	}
	noError(t, a.world.Clusters[cluster].Apply(t.Context(), `apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: catalog, namespace: shop}
spec:
  parentRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: catalog}]
  rules: [{backendRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: search}]}]
`))
}

func (a *aging) drain(t *testing.T, cluster string) {
	eventually(t, agingLimit, func() string { // its guard hears of a mended link between other clusters some seconds late
		if out, err := a.ctl(t, agingAuthor, "drain", "service", "shop/checkout", "--cluster", cluster); err != nil {
			return fmt.Sprintf("drain: %v\n%s", err, out)
		}
		return ""
	})
	a.awaitCalls(t, "checkout", agingClustersBut(cluster)...)
	a.run(t, agingAuthor, "undrain", "service", "shop/checkout", "--cluster", cluster)
	eventually(t, agingLimit, func() string { return a.misrouted(t, cluster, "checkout", []string{cluster}) })
}

// toggleFence makes a new fence, which waits for every gateway. A promotion can also wait for a lease to end.
func (a *aging) toggleFence(t *testing.T, cluster string) {
	if a.active["ledger"] != "" {
		a.kubectl(t, agingAuthor, "-n", "shop", "delete", "routingpolicy", "ledger")
		unfence(t, a.in(agingAuthor), "shop", "ledger")
		delete(a.active, "ledger")
		return
	}
	a.active["ledger"] = cluster
	a.openFence(t, "ledger", "cluster: "+cluster)
}

func (a *aging) openFence(t *testing.T, service, active string) {
	t.Helper()
	noError(t, a.world.Clusters[agingAuthor].Apply(t.Context(), agingPolicy(service, fmt.Sprintf("targetRefs: [{name: %s}], active: {%s, lease: 5s}", service, active))))
	a.awaitStatus(t)
}

func (a *aging) cutLink(t *testing.T, cluster string) {
	peer := agingClustersBut(cluster)[a.random.IntN(2)]
	t.Logf("the link to %s", peer)
	a.cutUntil(t, agingSites(cluster), agingSites(peer), cluster, func(s explain.Status) bool {
		return slices.ContainsFunc(s.Members, func(m explain.Member) bool { return m.Name == peer && m.Verdict != "Reachable" })
	})
}

func (a *aging) cutGateway(t *testing.T, cluster string) {
	a.cutUntil(t, []wan.Site{agingNode}, []wan.Site{"us-east", "eu-west"}, cluster, func(s explain.Status) bool {
		return slices.ContainsFunc(s.Gateways, func(g explain.Gateway) bool { return g.Isolated })
	})
}

func agingSites(cluster string) []wan.Site {
	if cluster == "us-west" {
		return []wan.Site{"us-west", agingNode}
	}
	return []wan.Site{wan.Site(cluster)}
}

// cutUntil drops all packets between two groups of sites, until a cluster has noticed it and calls go round the cut.
func (a *aging) cutUntil(t *testing.T, these, those []wan.Site, cluster string, noticed func(explain.Status) bool) {
	set := func(drop bool) {
		for _, from := range these {
			for _, to := range those {
				noError(t, errors.Join(a.world.WAN.SetDrop(from, to, drop), a.world.WAN.SetDrop(to, from, drop)))
			}
		}
	}
	a.traffic.setFaulty(true)
	set(true)
	polltest.AwaitFor(t, agingLimit, cluster+" to notice the cut", func() bool {
		leader, _, err := a.statuses(t, cluster)
		return err == nil && noticed(leader)
	})
	a.awaitCalls(t, "checkout", a.exporters["checkout"]...)
	set(false)
}
