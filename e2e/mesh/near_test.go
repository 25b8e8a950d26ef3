package mesh_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// promotesApplication has a chain of three services, each in its own namespace, of which the last has an active cluster.
func (s *scene) promotesApplication(t *testing.T) {
	db := s.exportWeb(t, eastFirst)
	middle := s.exportWeb(t, "near: ["+db.id+"], ")
	front := s.exportWeb(t, "near: ["+middle.id+"], ")
	db.east.set(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "us-east") })
	db.west.set(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "us-west") })
	middle.passOn(t, db)
	front.passOn(t, middle)
	db.fence(t)
	// Left alone, the callers in us-east would stay there, and those in us-west too.
	awaitAllIn := func(cluster string) {
		for _, caller := range []string{"us-east", "us-west", "eu-west"} {
			client := front.caller(t, caller)
			story.AwaitText(t, strings.Repeat(" "+cluster, 3*10), func() (way string) {
				for range 10 {
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
					answer, err := client.Request(ctx)
					cancel()
					way += " " + answer + story.Trouble(err)
				}
				return way
			})
		}
	}
	awaitAllIn("us-east")
	front.kubectl(t, "eu-west", "-n", front.namespace, "wait", "routingpolicy", front.name, "--for=condition=RulesApply", "--timeout=30s")

	middle.west.set(answering(http.StatusInternalServerError))
	middle.writeCheck(t)
	db.author().Exits(t, 1, "promote "+db.id+" --to us-west", "nothing was promoted", middle.id+":80 fails in us-west")
	middle.passOn(t, db)
	db.author().Run(t, "promote "+db.id+" --to us-west")
	awaitAllIn("us-west")
	s.in("us-east").Await(t, "explain --verbose "+middle.id, "goes to us-west", "us-west is the active cluster of "+db.id)
	s.in("us-east").Await(t, "explain --verbose "+front.id, "goes to us-west", "Kept near "+middle.id, middle.id+" follows its own dependencies out of us-east")
	front.awaitRouted(t, "us-east", "AsPlanned", "us-east is not near "+middle.id)
}

// passOn makes each pod call next through its own cluster's gateways, and put its cluster before the answer. A pod answers its check itself.
func (w *webService) passOn(t *testing.T, next *webService) {
	for cluster, pod := range map[string]*webPod{"us-east": &w.east, "us-west": &w.west} {
		client := next.caller(t, cluster)
		client.Source = pod.address
		pod.set(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/ready" {
				inStock(w, r)
				return
			}
			answer, err := client.Request(r.Context())
			if err != nil {
				w.WriteHeader(http.StatusBadGateway)
			}
			_, _ = fmt.Fprint(w, cluster, " ", answer)
		})
	}
}
