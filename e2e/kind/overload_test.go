//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	// floodClients keep two gateways with floodedCPU busy for about two seconds.
	floodClients, floodedCPU = 1000, "60m"
	quietInterval            = 100 * time.Millisecond
)

// overloadStory floods the consumer's gateways, which have a CPU limit, with the calls of one service.
type overloadStory struct {
	quiet, flood *kind.Load
	began        time.Time
	// processes describes the consumer's pods before the flood.
	processes string
}

func (s *overloadStory) play(t *testing.T) {
	t.Cleanup(func() { // the next story has no use for a flood
		if s.flood != nil {
			noError(t, errors.Join(s.flood.Stop(context.WithoutCancel(t.Context())), s.quiet.Stop(context.WithoutCancel(t.Context()))))
		}
	})
	playStory(t,
		chapter{"GatewaysHaveACPULimit", s.install},
		chapter{"AFloodIsShedAndNamed", s.shed},
		chapter{"NothingMovesWhenItEnds", s.end},
		chapter{"ARegionThatHangsMeanwhileIsLeft", s.hang},
	)
}

func (s *overloadStory) install(t *testing.T) {
	federate(t, []string{backup})
	ctlReading(consumer, ctl(t, lost, "token create --cluster "+consumer)).With("--image-tag", env("IMAGE_TAG"),
		"--set", "gateway.resources.requests.cpu="+floodedCPU, "--set", "gateway.resources.limits.cpu="+floodedCPU).Run(t, "join - --image-repository causeway --expose NodePort --set gateway.autoscaling.enabled=true")
	for _, name := range []string{"flood", "quiet"} {
		for _, cluster := range []string{lost, backup} {
			shop(t).start(cluster, kind.Pod{Name: name, App: name})
			shop(t).export(cluster, name, "selector: {app: "+name+"}, ports: [{port: 80, targetPort: http, appProtocol: http}]")
		}
		shop(t).apply(lost, strings.ReplaceAll(checkoutPolicy, "checkout", name))
		shop(t).awaitImport(consumer, name)
	}
	quiet, err := lab.StartPostsOn(within(t, 2*time.Minute), consumer, kind.Node(consumer), "quiet-calls", importAddress(t, "quiet"), quietInterval)
	s.quiet = must(t, quiet, err)
	noError(t, s.quiet.AwaitServedBy(within(t, 2*time.Minute), lost, 30))
	s.began, s.processes = time.Now(), processes(t)
}

// importAddress spares each call a lookup.
func importAddress(t *testing.T, name string) string {
	return "http://" + shop(t).kubectl(consumer, "get", "serviceimport", name, "--output", "jsonpath={.spec.ips[0]}")
}

// processes changes when one of the consumer's pods restarts, or turns unready even for a moment.
func processes(t *testing.T) string {
	return kubectl(t, consumer, system, "get", "pods", "--field-selector", "status.phase=Running", "--output",
		`jsonpath={range .items[*]}{.metadata.name} {.status.containerStatuses[0].restartCount} {.status.conditions[?(@.type=="Ready")].lastTransitionTime}{"\n"}{end}`)
}

func (s *overloadStory) startFlood(t *testing.T, name string) {
	flood, err := lab.StartFlood(within(t, 2*time.Minute), consumer, name, importAddress(t, "flood"), floodClients)
	s.flood = must(t, flood, err)
	awaitShedding(t, true)
}

func awaitShedding(t *testing.T, want bool) {
	t.Helper()
	noError(t, kind.Await(within(t, 2*time.Minute), fmt.Sprint("shedding to be ", want), func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, consumer, "", "status")
		if err == nil && strings.Contains(text, "of the calls to shop/flood:80") != want {
			err = fmt.Errorf("status says:\n%s", text)
		}
		return err
	}))
}

// awaitQuietCalls waits for the quiet service's calls of a further period, and judges all so far.
func (s *overloadStory) awaitQuietCalls(t *testing.T, period time.Duration) {
	t.Helper()
	end := time.Now().Add(period)
	noError(t, kind.Await(within(t, period+time.Minute), "the quiet service's calls", func(context.Context) error {
		<-time.After(5 * time.Second) // each reading starts a process
		if len(load.Between(resultsOf(t, s.quiet), end, time.Now())) == 0 {
			return fmt.Errorf("none has begun after %s", end)
		}
		return nil
	}))
	calls := since(t, s.quiet, "overload-quiet", s.began)
	noneFailed(t, "overload_quiet", calls)
	if i := slices.IndexFunc(calls, func(r load.Result) bool { return strings.HasPrefix(r.Served, backup) }); i >= 0 {
		t.Errorf("a call has moved: %+v", calls[i])
	}
}

func (s *overloadStory) shed(t *testing.T) {
	s.startFlood(t, "first-flood")
	s.awaitQuietCalls(t, 30*time.Second)
	status, findings := ctl(t, consumer, "status"), ctlIn(consumer).Exits(t, 2, "check")
	t.Log(status, findings)
	story.Contains(t, status, "short of CPU", "add gateways")
	story.Contains(t, findings, "gateway-cpu", "causeway-gateway-0 is short of CPU", "shop/flood:80", "The autoscaler will not help: it aims at 700m")
	const cause = "The gateways of eu-west are short of CPU"
	ctlIn(consumer).AwaitText(t, "explain shop/flood", cause)
	others := strings.ReplaceAll(findings, "shop/quiet:80: "+cause, "") // its calls wait for the gateways too
	if strings.Contains(others, "shop/quiet") || strings.Contains(findings, "degraded in") {
		t.Error("check blames another service or cluster")
	}
}

func (s *overloadStory) end(t *testing.T) {
	noError(t, s.flood.Stop(t.Context()))
	awaitShedding(t, false)
	s.awaitQuietCalls(t, 10*time.Second)
	for _, name := range []string{"flood", "quiet"} {
		if text := ctl(t, consumer, "explain shop/"+name); !strings.Contains(text, "goes to us-east\n") || strings.Contains(text, "Degraded") {
			t.Errorf("after the flood:\n%s", text)
		}
	}
	if now := processes(t); now != s.processes {
		t.Errorf("the pods were:\n%s\nand are:\n%s", s.processes, now)
	}
}

func (s *overloadStory) hang(t *testing.T) {
	s.startFlood(t, "second-flood")
	_, err := lab.Probe(t.Context(), lost, "shop", "quiet", "get", "http://127.0.0.1:8080/hang")
	noError(t, err)
	hung := time.Now()
	noError(t, s.quiet.AwaitServedBy(within(t, 2*time.Minute), backup, 10))
	figure(t, "overload_hang_left_s", time.Since(hung).Seconds(), "s")
	awaitShedding(t, true)
}
