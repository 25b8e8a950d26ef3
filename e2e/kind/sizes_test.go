//go:build e2ekind

package kind_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// sizeFile gives each cluster another one of the shipped sizes.
func sizeFile(cluster string) string {
	size := map[string]int{lost: 100, backup: 10, consumer: 250}[cluster]
	return filepath.Join(root, "config", "sizes", fmt.Sprintf("%d-clusters.yaml", size))
}

// applySizes follows "Size the pods" in docs/guide/production.md.
func applySizes(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Ctl(ctx, cluster, "", "upgrade", "--values", sizeFile(cluster))
		return err
	})
	podsHaveSizes(t)
}

// podsHaveSizes waits until both operators and both gateways of each cluster are ready with the resources of its file.
func podsHaveSizes(t *testing.T) {
	const eachPod = `jsonpath={range .items[*]}{.status.containerStatuses[0].ready} ` +
		`{range .spec.containers[0].resources}{.requests.cpu} {.requests.memory} {.limits.memory};{end}{end}`
	for _, cluster := range clusters() {
		text, err := os.ReadFile(sizeFile(cluster))
		if err != nil {
			t.Fatal(err)
		}
		var values map[string]struct{ Resources corev1.ResourceRequirements }
		if err := yaml.UnmarshalStrict(text, &values); err != nil {
			t.Fatal(err)
		}
		for _, component := range []string{"operator", "gateway"} {
			want := values[component].Resources
			pod := fmt.Sprintf("true %s %s %s;", want.Requests.Cpu(), want.Requests.Memory(), want.Limits.Memory())
			awaitOutput(t, cluster, pod+pod, "--namespace", "causeway-system", "get", "pods",
				"--selector", "app.kubernetes.io/name=causeway-"+component, "--output", eachPod)
		}
	}
}
