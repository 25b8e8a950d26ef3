//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// ctl runs a causewayctl command that has to succeed, and returns what it printed. command is
// split at spaces; more are further arguments.
func ctl(t *testing.T, cluster, command string, more ...string) string {
	t.Helper()
	return ctlIn(cluster).With(more...).Run(t, command)
}

func ctlIn(cluster string) story.Ctl { return ctlReading(cluster, "") }

// ctlReading is causewayctl with a text as its standard input.
func ctlReading(cluster, stdin string) story.Ctl {
	return func(ctx context.Context, args ...string) (string, error) {
		return lab.Ctl(ctx, cluster, stdin, args...)
	}
}

var noError = story.Must

// awaitOutput waits until a kubectl command prints want, and nothing else.
func awaitOutput(t *testing.T, cluster, want string, args ...string) {
	t.Helper()
	err := kind.Await(within(t, 90*time.Second), fmt.Sprintf("%q from kubectl %s in %s", want, args, cluster), func(ctx context.Context) error {
		got, err := lab.Kubectl(ctx, cluster, args...)
		if err == nil && strings.TrimSpace(got) != want {
			err = fmt.Errorf("got %q", got)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// servedBy waits until a second's requests of the load were all answered by one cluster.
func servedBy(t *testing.T, l *kind.Load, cluster string) {
	t.Helper()
	if err := l.AwaitServedBy(within(t, 90*time.Second), cluster, int(time.Second/every)); err != nil {
		t.Fatal(err)
	}
}

// patchPolicy changes the spec of the guide's RoutingPolicy.
func patchPolicy(t *testing.T, spec string) {
	t.Helper()
	kubectl(t, consumer, "--namespace", "shop", "patch", "routingpolicy", "checkout", "--type=merge", "--patch", `{"spec":`+spec+`}`)
}

// quickReturn lets traffic come home within seconds instead of a quarter of a minute, until the
// test ends. Then the guide's policy is as it was.
func quickReturn(t *testing.T) {
	t.Helper()
	patchPolicy(t, `{"spill":{"dwell":"1s","ramp":"1s"}}`)
	t.Cleanup(func() {
		const original = `{"spec":{"spill":null,"rollout":null,"regions":["us-east","us-west","eu-west"]}}`
		_, err := lab.Kubectl(context.WithoutCancel(t.Context()), consumer, "--namespace", "shop", "patch", "routingpolicy", "checkout", "--type=merge", "--patch", original)
		if err != nil {
			t.Error(err)
		}
	})
	ctl(t, consumer, "rollout status checkout --namespace shop --timeout 1m")
}
