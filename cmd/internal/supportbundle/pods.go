package supportbundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/cmd/internal/inspect"
	"github.com/causeway-mesh/causeway/federation/adminapi"
)

// maxPods is how many pods' logs and routes are collected.
const maxPods = 64

// route is a path of an admin port, and the file that it is kept in.
type route struct {
	path, file string
	leaderOnly bool
}

// routes are by the label app.kubernetes.io/name. The operator's status comes before what only a leader answers.
func routes(app string) []route {
	common := []route{{path: "/v1/version", file: "version.json"}, {path: "/metrics", file: "metrics.txt"}}
	switch app {
	case "causeway-operator":
		return append(common, route{path: "/v1/status", file: "status.json"},
			route{path: "/v1/explain", file: "explain.json", leaderOnly: true}, route{path: "/v1/latency", file: "latency.json", leaderOnly: true})
	case "causeway-gateway":
		return append(common, route{path: "/config", file: "config.json"}, route{path: "/tunnels", file: "tunnels.json"})
	}
	return nil
}

func (c *collector) collectPods(ctx context.Context) {
	pods, err := c.kube.CoreV1().Pods(c.cfg.Namespace).List(ctx, metav1.ListOptions{LabelSelector: partOf, Limit: maxPods})
	if err != nil {
		c.failed("pods/", err)
		return
	}
	if pods.Continue != "" {
		c.failed("pods/", fmt.Errorf("only the first %d pods were collected", maxPods))
	}
	each(pods.Items, func(p corev1.Pod) {
		c.collectLogs(ctx, &p)
		c.collectRoutes(ctx, &p)
	})
}

func (c *collector) collectRoutes(ctx context.Context, p *corev1.Pod) {
	port := inspect.AdminPort(p)
	if port == "" || p.Status.Phase != corev1.PodRunning {
		return
	}
	admin := c.deps.Admin(p.Name, port)
	var status struct{ Leading bool }
	for _, r := range routes(p.Labels["app.kubernetes.io/name"]) {
		if r.leaderOnly && !status.Leading {
			continue
		}
		file := path.Join("pods", p.Name, r.file)
		body, err := admin.Raw(ctx, r.path)
		if refusal, ok := errors.AsType[*adminapi.StatusError](err); ok && refusal.Code == http.StatusNotFound {
			continue // the latest release may lack a route
		}
		if err != nil {
			c.failed(file, err)
			if errors.Is(err, context.DeadlineExceeded) {
				return // a hung pod must not use up the time of the others
			}
			continue
		}
		if r.file == "status.json" {
			_ = json.Unmarshal(body, &status) // add reports what is not JSON
		}
		c.add(file, body)
	}
}
