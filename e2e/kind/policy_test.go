//go:build e2ekind

package kind_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

func predictions(t *testing.T) {
	dir := t.TempDir()
	kustomization := "resources: [shop.yaml, serviceexport.yaml, routingpolicy.yaml]\n"
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(kustomization), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"shop.yaml", "serviceexport.yaml", "routingpolicy.yaml"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(sample(t, name)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	applied := kubectl(t, consumer, "kustomize", dir)
	ctl(t, consumer, "rollout status checkout --namespace shop --timeout 1m")
	ctlReading(consumer, applied).Run(t, "plan -f -")
	swapped := strings.NewReplacer("- us-east", "- us-west", "- us-west", "- us-east").Replace(applied)
	story.Contains(t, ctlReading(consumer, swapped).Exits(t, 2, "plan -f -"), "shop/checkout:80", "us-east -> us-west", "nothing is written")

	story.Contains(t, ctl(t, consumer, "simulate --lose region=us-east"), "shop/checkout:80", "us-west")
	story.Contains(t, ctlIn(consumer).Exits(t, 2, "simulate --lose region=us-east --lose region=us-west"), "shop/checkout:80")
	story.Contains(t, ctl(t, consumer, "explain --verbose shop/checkout"), "us-east", "us-west", "eu-west:shop/checkout")
}

func sample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "config", "samples", name)) //nolint:gosec // the repository's own
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// policyRollout prefers the second region, first in the consumer's cluster alone.
func policyRollout(t *testing.T) {
	const policy, before, after = " checkout --namespace shop", `["us-east","us-west","eu-west"]`, `["us-west","us-east","eu-west"]`
	inForce := []string{"--namespace", "shop", "get", "effectivepolicies", "--output", "jsonpath={.items[*].spec.regions}"}
	quickReturn(t)
	underLoad(t, "policy-rollout", func(l *kind.Load) {
		patchPolicy(t, `{"regions":`+after+`,"rollout":{"waves":[{"clusters":["eu-west"]}],"bake":"8s"}}`)
		awaitOutput(t, consumer, after, inForce...)
		ctl(t, consumer, "rollout pause"+policy)
		servedBy(t, l, backup)
		awaitOutput(t, lost, before, inForce...)
		ctl(t, consumer, "rollout resume"+policy)
		ctl(t, consumer, "rollout status --timeout 2m"+policy)
		awaitOutput(t, lost, after, inForce...)

		ctl(t, consumer, "rollout undo"+policy)
		for _, cluster := range clusters() {
			awaitOutput(t, cluster, before, inForce...)
		}
		servedBy(t, l, lost)
		story.Contains(t, ctl(t, consumer, "rollout history"+policy), "GENERATION")
	})
}
