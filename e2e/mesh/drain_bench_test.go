//go:build bench

package mesh_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// TestBenchDrain times the drain of a region that serves many services, all of which have a standby.
func TestBenchDrain(t *testing.T) {
	s := newScene(t)
	await := func(target string) {
		eventually(t, 5*time.Minute, func() string {
			last := fmt.Sprintf("%s/service-%d", benchNamespace, *exportCount-1)
			if out, _ := s.ctl(t, "eu-west", "explain", last); !strings.Contains(out, "goes to "+target+"\n") {
				return out
			}
			return ""
		})
	}
	for _, cluster := range []string{"us-west", "us-east"} {
		s.prepareServices(t, cluster, *exportCount)
		s.exportAll(t, cluster, *exportCount)
		await(cluster)
	}

	began := time.Now()
	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), fmt.Sprintf("---\n{apiVersion: %s, kind: Drain, metadata: {name: east}, spec: {region: us-east}}", api.GroupVersion)))
	s.kubectl(t, "eu-west", "wait", "drain/east", "--for=condition=Active", "--timeout=1m")
	fmt.Printf("drain_begins_s %.1f s\n", time.Since(began).Seconds())
	await("us-west")
	fmt.Printf("drain_moved_s %.1f s\n", time.Since(began).Seconds())
}
