//go:build e2ekind

package kind_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/gateway"
)

const (
	sampleDrillFile = root + "/config/samples/failoverdrill-region.yaml"
	sampleDrillName = "region-us-east"
	// agreement is how far a pod's own recovery time may be from the drill's.
	agreement = 300 * time.Millisecond
	// drillEvery is the interval of the pod that watches the drill. With the drill's own probes, the usual
	// rate and its DNS queries would saturate two cores, and the pod would measure the run queue.
	drillEvery = 50 * time.Millisecond
)

func drillStatus(t *testing.T, name string) api.FailoverDrillStatus {
	t.Helper()
	var report struct{ Status api.FailoverDrillStatus }
	if err := json.Unmarshal([]byte(ctl(t, consumer, "drill report -o json", name)), &report); err != nil {
		t.Fatal(err)
	}
	return report.Status
}

// consumerReading is what the consumer's gateways have measured of shop/checkout.
func consumerReading(t *testing.T, s api.FailoverDrillStatus) api.DrillReading {
	t.Helper()
	at := slices.IndexFunc(s.Readings, func(r api.DrillReading) bool { return r.Client == consumer && r.Service == "shop/checkout:80" })
	if at < 0 {
		t.Fatalf("%s has not measured shop/checkout: %+v", consumer, s)
	}
	return s.Readings[at]
}

func sampleDrill(t *testing.T) {
	awaitCasesGone(t)
	ip := kubectl(t, consumer, "--namespace", "shop", "get", "serviceimport", "checkout", "--output", "jsonpath={.spec.ips[0]}")
	results := disturbedAt(t, "drill", "http://"+net.JoinHostPort(strings.TrimSpace(ip), "80")+"/", drillEvery, func(l *kind.Load) {
		sparesTheAPIServer(t, func() { t.Log("\n" + ctl(t, consumer, "drill run -f", sampleDrillFile)) })
		servedBy(t, l, lost)
	})
	report := ctl(t, consumer, "drill report", sampleDrillName, "--plot", filepath.Join(out, sampleDrillName+".svg"))
	t.Log("\n" + report)
	story.Contains(t, report, "# Drill region-us-east: Passed", "us-east → us-west", "| means | ")
	story.Contains(t, ctl(t, consumer, "drill list"), sampleDrillName, "Passed")

	drills := time.Duration(consumerReading(t, drillStatus(t, sampleDrillName)).SteadyUS) * time.Microsecond
	pods, stalls := podRecovery(t, results)
	figure(t, "drill_recovery_ms", float64(drills.Milliseconds()), "ms")
	figure(t, "drill_pod_recovery_ms", float64(pods.Milliseconds()), "ms")
	switch {
	case pods > drills+agreement && stalls > 0:
		t.Logf("NOT COMPARED: the pod has seen a recovery of %s, but %d of its requests were as slow long after the failover: "+
			"this machine stalls for longer than a first attempt takes", pods, stalls)
	case (drills - pods).Abs() > agreement:
		t.Errorf("the drill reports a recovery of %s, and the pod has seen one of %s", drills, pods)
	}
}

// podRecovery is a recovery as a client sees it, which knows nothing of the drill: from its first
// request that the first region did not answer, until the next region answers without the delay
// of a first attempt elsewhere. stalls counts the requests that were as slow in the seconds that no
// failover explains: a pod cannot tell those from a first attempt.
func podRecovery(t *testing.T, results []load.Result) (recovery time.Duration, stalls int) {
	t.Helper()
	const inARow = 10
	attempt := gateway.DefaultConfig().AttemptMin
	elsewhere := func(r load.Result) bool { return !strings.HasPrefix(r.Served, lost+"/") }
	fault := -1
	for n := 0; fault < 0 && n+inARow <= len(results); n++ {
		if !slices.ContainsFunc(results[n:n+inARow], func(r load.Result) bool { return !elsewhere(r) }) {
			fault = n
		}
	}
	if fault < 0 {
		t.Fatalf("the pod's answers never left %s", lost)
	}
	began := results[fault].Scheduled
	recovery, ok := load.Recovery(results, began, inARow, attempt)
	if !ok {
		t.Fatal("the pod's requests never became quick again")
	}
	for _, r := range load.Between(results, began.Add(recovery), began.Add(15*time.Second)) {
		if !strings.HasPrefix(r.Served, backup+"/") {
			t.Fatalf("%s into the fault the pod was answered by %q, error %v", r.Scheduled.Sub(began), r.Served, r.Err)
		}
	}
	for _, r := range load.Between(results, began.Add(5*time.Second), began.Add(15*time.Second)) {
		if r.Latency > attempt {
			stalls++
		}
	}
	return recovery, stalls
}

// writeDrill writes a FailoverDrill with the given fields of its spec, and returns the file.
func writeDrill(t *testing.T, name, spec string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name+".yaml")
	text := fmt.Sprintf("apiVersion: %s\nkind: FailoverDrill\nmetadata: {name: %s}\nspec: {%s}\n", api.GroupVersion, name, spec)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// slowerThan counts the connections during the fault that took longer than a power of two of milliseconds.
func slowerThan(r api.DrillReading, milliseconds int) (n int64) {
	for bucket, count := range r.During {
		if 1<<bucket > milliseconds {
			n += count
		}
	}
	return n
}

func everyFault(t *testing.T) {
	awaitCasesGone(t)
	quickReturn(t)
	moved := func(r api.DrillReading) bool { return r.From == lost && r.To == backup }
	stayed := func(r api.DrillReading) bool { return r.From == lost && r.To == lost }
	// One that began as the fault ended has not waited.
	waited := func(r api.DrillReading) bool { return slowerThan(r, 128) >= r.Connections*95/100 }
	someWaited := func(r api.DrillReading) bool { return slowerThan(r, 64) >= r.Connections*3/100 }
	wentRound := func(r api.DrillReading) bool { return r.DetectedUS > 0 }
	for _, d := range []struct {
		name, target, fault string
		shows               func(api.DrillReading) bool
	}{
		{"policy-store", "cluster: us-west, controlPlane: PolicyStore", "type: BlackHole", stayed},
		{"api-server", "cluster: us-west, controlPlane: APIServer", "type: Refuse", stayed},
		{"gossip", "cluster: us-west, controlPlane: Gossip", "type: BlackHole", stayed},
		{"delay", "cluster: us-east", "type: Delay, delay: 130ms", waited},
		{"refuse", "region: us-east", "type: Refuse", moved},
		{"capacity", "cluster: us-east, service: {namespace: shop, name: checkout}", "type: Capacity, percent: 50", wentRound},
		{"loss", "link: {from: eu-west, to: us-east}", "type: Loss, percent: 10", someWaited},
		{"certificates", "cluster: us-east", "type: ExpiredCertificate", moved},
	} {
		began := time.Now()
		ctl(t, consumer, "drill run -f", writeDrill(t, d.name, fmt.Sprintf("target: {%s}, fault: {%s}, duration: 5s", d.target, d.fault)))
		status := drillStatus(t, d.name)
		t.Logf("%s, by %s, in %s: %s", d.name, status.Means, time.Since(began).Round(time.Second), status.Message)
		if reading := consumerReading(t, status); len(status.Means) == 0 || reading.Connections == 0 || !d.shows(reading) {
			t.Errorf("%s has passed by the means %q, but clients in %s have measured %+v", d.name, status.Means, consumer, reading)
		}
	}

	ctl(t, consumer, "drill run --watch=false -f", writeDrill(t, "aborted", "target: {cluster: us-west}, fault: {type: Delay, delay: 50ms}, duration: 5m"))
	phase := []string{"get", "failoverdrill", "aborted", "--output", "jsonpath={.status.phase} {.status.reason}"}
	awaitOutput(t, consumer, "Injected FaultInjected", phase...)
	ctl(t, consumer, "drill abort aborted")
	awaitOutput(t, consumer, "Aborted AbortedByAuthor", phase...)
}

// drillWithoutMeans leaves the first region nothing but a means that its pods are denied, or none
// on a kernel that denies nothing.
func drillWithoutMeans(t *testing.T) {
	means, cause := "SocketFilter", "operation not permitted"
	if strings.Contains(kubectl(t, backup, "--namespace", "causeway-system", "logs", "causeway-gateway-0"), `"means":"SocketFilter"`) {
		means, cause = "None", "not allowed"
	}
	err := lab.Helm(t.Context(), lost, "upgrade", "causeway", root+"/config/chart", "--namespace", "causeway-system",
		"--reuse-values", "--set", "drills.faultMeans={"+means+"}")
	if err != nil {
		t.Fatal(err)
	}
	for _, workload := range []string{"deployment/causeway-operator", "statefulset/causeway-gateway"} {
		if _, err := lab.Rollout(within(t, 3*time.Minute), lost, workload); err != nil {
			t.Fatal(err)
		}
	}
	printed := ctlIn(consumer).With(sampleDrillFile).Exits(t, 1, "drill run -f")
	t.Log("\n" + printed)
	story.Contains(t, printed, "Refused", "gateway causeway-gateway-0 of us-east cannot inject the fault BlackHole", "SocketFilter: "+cause)
	status := drillStatus(t, sampleDrillName)
	if status.Reason != "FaultUnavailable" || status.Recovery != "" || len(status.Readings) > 0 || strings.Contains(printed, "recovery") {
		t.Errorf("the refused drill shows %+v", status)
	}
	story.Contains(t, ctl(t, consumer, "drill report", sampleDrillName), "| recovery | – |")
}
