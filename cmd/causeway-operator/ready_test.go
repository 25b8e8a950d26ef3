package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/service/callers"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const callerAddress = "10.0.0.1"

// slowPods is an API server with one pod, in virtual time.
type slowPods struct {
	listing time.Duration
	ready   corev1.ConditionStatus
}

func elapse(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}

func (s slowPods) List(ctx context.Context, _ metav1.ListOptions) (*corev1.PodList, error) {
	return &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: []corev1.Pod{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: corev1.PodSpec{ServiceAccountName: "web"},
		Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: callerAddress}}, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: s.ready}}},
	}}}, elapse(ctx, s.listing)
}

func (slowPods) Watch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
	events := make(chan watch.Event)
	go func() {
		defer close(events)
		_ = elapse(ctx, time.Duration(*o.TimeoutSeconds)*time.Second)
	}()
	return watch.NewProxyWatcher(events), nil
}

// replicaStart is what a new replica meets. discovery is how long the gateway takes to find it.
type replicaStart struct {
	listing, discovery time.Duration
	gatewayReady       corev1.ConditionStatus
}

// start runs a replica's feed of callers, and returns once /readyz answers 200.
func (s replicaStart) start(t *testing.T, gateway *callerfeed.Registry) (stop func()) {
	op := &operator{callers: callerfeed.NewPublisher(nil), runner: &controllers.Runner{}}
	op.warmUp.callers = op.callers
	listener, server, log, own := bufconn.Listen(1<<16), grpc.NewServer(), slog.New(slog.DiscardHandler), slowPods{ready: s.gatewayReady}
	op.callers.Register(server)
	conn, err := grpc.NewClient("passthrough:///operator", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	watcher := callers.New(callers.Deps{Pods: slowPods{listing: s.listing}, OwnPods: own, Sink: op.callers, Log: log})
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) })
	running.Go(func() { op.callers.Run(ctx, watcher.Run) })
	running.Go(func() { op.warmUp.run(ctx, own, log) })
	running.Go(func() {
		if elapse(ctx, s.discovery) == nil {
			op.warmUp.onReport(table.GatewayReport{Applied: table.Version{Epoch: 1}})
			gateway.Follow(ctx, conn, log)
		}
	})
	stop = sync.OnceFunc(func() { cancel(); _ = conn.Close(); server.Stop(); running.Wait() })
	t.Cleanup(stop)
	for ; ; time.Sleep(warmUpPoll) {
		answer := httptest.NewRecorder()
		if op.ready(answer, nil); answer.Code == http.StatusOK {
			return stop
		}
	}
}

func TestCallersStayKnownWhileOperatorsRoll(t *testing.T) {
	for _, listing := range []time.Duration{0, 14 * time.Second, 20 * time.Second, 55 * time.Second} {
		for _, discovery := range []time.Duration{0, 5 * time.Second, 35 * time.Second} {
			t.Run(fmt.Sprintf("listed in %s, found in %s", listing, discovery), func(t *testing.T) {
				synctest.Test(t, replicaStart{listing, discovery, corev1.ConditionTrue}.roll)
			})
		}
	}
}

// roll replaces a replica as the chart's Deployment does.
func (s replicaStart) roll(t *testing.T) {
	const minReady = 6 * time.Second
	gateway := callerfeed.NewRegistry(nil)
	gateway.Want(true)
	stopOld := s.start(t, gateway)
	time.Sleep(2 * time.Minute)
	s.start(t, gateway)
	time.Sleep(minReady)
	stopOld()
	for stopped := time.Now(); time.Since(stopped) < 2*callerfeed.Lease; time.Sleep(50 * time.Millisecond) {
		if _, known := gateway.Lookup(netip.MustParseAddr(callerAddress)); !known {
			t.Fatalf("the caller is unknown %s after the old replica has stopped", time.Since(stopped))
		}
	}
}

func TestAReplicaWaitsForCallersOnlySoLong(t *testing.T) {
	for name, c := range map[string]struct {
		replicaStart
		wanted bool
		ready  time.Duration
	}{
		"no gateway is ready":       {replicaStart{0, time.Hour, corev1.ConditionFalse}, true, 0},
		"no rule names callers":     {replicaStart{time.Hour, time.Second, corev1.ConditionTrue}, false, time.Second + subscribeWait},
		"no gateway connects":       {replicaStart{0, time.Hour, corev1.ConditionTrue}, true, gatewayWait},
		"the pods cannot be listed": {replicaStart{time.Hour, 0, corev1.ConditionTrue}, true, podListWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			gateway, began := callerfeed.NewRegistry(nil), time.Now()
			gateway.Want(c.wanted)
			c.start(t, gateway)
			if took := time.Since(began); took < c.ready || took > c.ready+time.Second {
				t.Errorf("%s: ready after %s, want %s", name, took, c.ready)
			}
		})
	}
}
