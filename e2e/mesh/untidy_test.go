//go:build bench

package mesh_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// untidyStandby is a standby that is well, and a move towards it that must go on. play says whether it has.
type untidyStandby struct {
	name        string
	annotations []string
	play        func(*testing.T, *webService) (out string, passed bool)
}

func untidyStandbys() []untidyStandby {
	checked := func(interval string) []string {
		return []string{api.AnnotationHealthCheck + ": HTTP", api.AnnotationHealthCheckPath + ": /ready", api.AnnotationHealthCheckInterval + ": " + interval}
	}
	return []untidyStandby{
		{"one of two pods is sick", checked("1s"), func(t *testing.T, w *webService) (string, bool) { return w.drainsPastSickPod(t, 2) }},
		{"one of four pods is sick", checked("1s"), func(t *testing.T, w *webService) (string, bool) { return w.drainsPastSickPod(t, 4) }},
		{"its check takes 2.5 s", checked("5s"), func(t *testing.T, w *webService) (string, bool) {
			w.west.set(taking(2500 * time.Millisecond))
			return w.drainAndWait(t, "")
		}},
		{"a crawler begins", nil, rollsUnderCrawler},
		{"it is repaired", nil, drainsAfterRepair},
	}
}

func (w *webService) drainAndWait(t *testing.T, flags string) (out string, passed bool) {
	out, err := w.ctl(t, "eu-west", strings.Fields("drain"+w.inEast()+"--for 5m --wait --timeout 1m "+flags)...)
	return out, err == nil
}

// drainsPastSickPod gives us-west so many pods, on further ports of the first one's address. One of them answers 500.
func (w *webService) drainsPastSickPod(t *testing.T, pods uint16) (out string, passed bool) {
	const slice = `---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s-%d, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}},
 addressType: IPv4, ports: [{name: http, port: %[2]d}], endpoints: [{addresses: ["%s"], conditions: {ready: true}}]}`
	west := w.world.Clusters["us-west"]
	for port, handler := uint16(8081), answering(http.StatusInternalServerError); port < 8080+pods; port, handler = port+1, inStock {
		l, err := west.Site.Listen("tcp", netip.AddrPortFrom(w.west.address, port).String())
		noError(t, err)
		server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: handler}
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(l) })
		t.Cleanup(func() { _ = server.Close(); serving.Wait() })
		w.apply(t, "us-west", fmt.Sprintf(slice, w.name, port, w.west.address))
	}
	story.AwaitText(t, fmt.Sprintf("1 of %d", pods), func() string { return w.kubectl(t, "us-west", "-n", w.namespace, "describe", "serviceexport", w.name) })
	w.call(t, "eu-west", 6, 0)
	return w.drainAndWait(t, "")
}

// rollsUnderCrawler moves half of the calls. During the wave, a second caller begins to ask both clusters for missing pages.
func rollsUnderCrawler(t *testing.T, w *webService) (out string, passed bool) {
	w.call(t, "eu-west", 6, 0)
	w.setPolicy(t, "clusterWeights: [{cluster: us-east, weight: 50}, {cluster: us-west, weight: 50}], "+
		"rollout: {waves: [{regions: [eu-west, us-east, us-west]}], bake: 25s, maxErrorRate: 5%}, ")
	w.author().Await(t, "explain "+w.id, "50.0%")
	w.call(t, "eu-west", 7, 1)
	out, err := w.ctl(t, "eu-west", "rollout", "status", w.id, "--timeout", "2m")
	return out, err == nil
}

// drainsAfterRepair waits again once the repaired standby has answered for a whole reporting window and a half.
func drainsAfterRepair(t *testing.T, w *webService) (out string, passed bool) {
	const perSecond = 6
	w.west.set(answering(http.StatusUnauthorized))
	w.call(t, "eu-west", perSecond, 0)
	if out, passed = w.drainAndWait(t, "--force"); passed {
		t.Fatalf("the broken standby has passed:\n%s", out)
	}
	w.west.set(inStock)
	enough := w.west.calls.Load() + 15*perSecond
	story.AwaitText(t, "true", func() string { return fmt.Sprint(w.west.calls.Load() >= enough) })
	return w.drainAndWait(t, "--force")
}
