//go:build e2ekind

package kind_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	manual "github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// hotRODStory follows docs/guide/applications.md under calls. The clusters are not far apart, so `make bench-brownout` has the times.
type hotRODStory struct {
	reader *manual.Reader
	calls  *kind.Load
	onset  time.Time
}

func (s *hotRODStory) play(t *testing.T) {
	clone, err := filepath.Abs(root)
	noError(t, err)
	s.reader = &manual.Reader{Dir: t.TempDir(), Timeout: 10 * time.Minute, Start: (*exec.Cmd).Start, Env: append(os.Environ(), "KUBECONFIG="+lab.Kubeconfig, "AUTHOR="+lost)}
	noError(t, os.Symlink(filepath.Join(clone, "config"), filepath.Join(s.reader.Dir, "config")))
	t.Cleanup(func() {
		if s.calls != nil {
			noError(t, s.calls.Stop(context.WithoutCancel(t.Context())))
		}
	})
	playStory(t,
		chapter{"ItRunsInTwoRegions", s.install},
		chapter{"TheFrontendLeavesWithRoute", s.lose},
		chapter{"ItReturnsAfterRoute", s.restore},
	)
}

func (s *hotRODStory) follow(t *testing.T, section string) {
	t.Helper()
	blocks, err := manual.Read(filepath.Join(root, manual.Dir, "applications.md"))
	noError(t, err)
	for _, b := range blocks {
		if b.Section == section && b.Language == manual.Shell {
			printed, err := s.reader.Run(t.Context(), b)
			t.Log(must(t, printed, err))
		}
	}
}

func (s *hotRODStory) install(t *testing.T) {
	socat, err := exec.LookPath("socat")
	noError(t, err)
	federate(t, []string{backup})
	for _, cluster := range []string{lost, backup} {
		noError(t, lab.StandIn(within(t, 5*time.Minute), cluster, "jaegertracing/example-hotrod:1.31.0", filepath.Join(bin, "hotrod", "bin", "example-hotrod")))
		noError(t, lab.StandIn(within(t, 5*time.Minute), cluster, "alpine/socat:1.7.4.4", socat))
	}
	s.follow(t, "Run an application")
	calls, err := lab.StartPool(within(t, 2*time.Minute), lost, "riders", "http://frontend.shop.svc.clusterset.local./dispatch?customer=123", 500*time.Millisecond)
	s.calls = must(t, calls, err)
	s.awaitRides(t)
	s.follow(t, "Keep its services together")
	ctlIn(lost).Await(t, "explain shop/frontend", "goes to us-east")
}

func (s *hotRODStory) awaitRides(t *testing.T) {
	noError(t, s.calls.AwaitAnswers(within(t, 2*time.Minute), "{", 20))
}

func (s *hotRODStory) lose(t *testing.T) {
	s.onset = time.Now()
	s.follow(t, "Lose a service")
	ctlIn(lost).Await(t, "explain --verbose shop/frontend", "goes to us-west", "Callers got from us-west")
	s.awaitRides(t)
}

func (s *hotRODStory) restore(t *testing.T) {
	s.follow(t, "Let it return")
	s.awaitRides(t)
	results := since(t, s.calls, "hotrod", s.onset)
	failed := load.Failed(results)
	figure(t, "hotrod_failed_percent", 100*float64(failed)/float64(len(results)), "percent")
	if failed*20 > len(results) {
		t.Errorf("%d of %d calls have failed, which is over 5 %%", failed, len(results))
	}
}
