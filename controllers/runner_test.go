package controllers

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/crds"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestRunnerWaitsForItsCRDsThenLeadsAndHandsOver(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	apiserver, err := controllertest.Start(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiserver.Stop() })
	controllertest.Create(t, apiserver.Client, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}})
	start := func(replica string) (r *Runner, stop func()) {
		e, _ := controllertest.NewEngine(t, 0)
		cfg := RunnerConfig{APIServer: apiserver.Config, Replica: replica, LeaseDuration: time.Minute, RenewDeadline: 40 * time.Second, RetryPeriod: 100 * time.Millisecond}
		r = NewRunner(cfg, Deps{Engine: e, Namespace: api.SystemNamespace}, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := r.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		t.Cleanup(running.Wait)
		return r, func() { cancel(); running.Wait() }
	}
	awaitLeader := func(r *Runner, epoch uint64) {
		t.Helper()
		controllertest.Await(t, r.cfg.Replica+" to lead", func() bool { return r.deps.Engine.View().Epoch == epoch })
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: api.SystemNamespace, Name: LeaseName}}
		if !controllertest.Exists(t, apiserver.Client, lease) || Leader(lease) != r.cfg.Replica || r.Ready() != nil {
			t.Errorf("epoch %d: the Lease names %q; readiness: %v", epoch, Leader(lease), r.Ready())
		}
	}

	first, stop := start("op-1")
	controllertest.Await(t, "the missing CRD to be named", func() bool {
		err := first.Ready()
		return err != nil && strings.Contains(err.Error(), "meshfederations")
	})
	if err := crds.Apply(t.Context(), apiserver.Client, t.Logf); err != nil {
		t.Fatal(err)
	}
	awaitLeader(first, 1)
	first.Superseded(5)
	awaitLeader(first, 6)
	second, _ := start("op-2")
	stop()
	awaitLeader(second, 7)
}
