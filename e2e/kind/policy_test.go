//go:build e2ekind

package kind_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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
	ctlExits(t, 0, consumer, applied, "plan -f -")
	swapped := strings.NewReplacer("- us-east", "- us-west", "- us-west", "- us-east").Replace(applied)
	says(t, ctlExits(t, 2, consumer, swapped, "plan -f -"), "shop/checkout:80", "us-east -> us-west", "nothing is written")

	says(t, ctl(t, consumer, "simulate --lose region=us-east"), "shop/checkout:80", "us-west")
	says(t, ctlExits(t, 2, consumer, "", "simulate --lose region=us-east --lose region=us-west"), "shop/checkout:80")
	says(t, ctl(t, consumer, "explain shop/checkout"), "us-east", "us-west", "eu-west:shop/checkout")
}

func sample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "config", "samples", name)) //nolint:gosec // the repository's own
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func drainRegion(t *testing.T) {
	quickReturn(t)
	kubectl(t, backup, "delete", "drains", "--all") // a failed attempt's
	underLoad(t, "drain", func(l *kind.Load) {
		says(t, ctl(t, backup, "drain region us-east --for 10m --reason", "a test"), "shop/checkout:80")
		servedBy(t, l, backup)
		says(t, kubectl(t, backup, "get", "drains", "--output", "wide"), "us-east", "a test")
		ctlExits(t, 1, backup, "", "drain region us-west") // the last one that serves
		ctl(t, backup, "undrain region us-east")
		servedBy(t, l, lost)
	})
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
		says(t, ctl(t, consumer, "rollout history"+policy), "GENERATION")
	})
}

// residency applies the sample rule to a service whose only pod is in the US.
func residency(t *testing.T) {
	c := newCase(t, "residency")
	url := "http://" + c.imported("web")
	c.start(lost, kind.Pod{Name: "web", App: "web"})
	for _, cluster := range []string{lost, consumer} {
		c.export(cluster, "web", webSpec)
		c.kubectl(cluster, "label", "serviceexport", "web", "data=personal")
	}
	c.eventually(consumer, lost+"/web", "get", url)

	c.apply(backup, strings.Replace(sample(t, "routingpolicy-residency.yaml"), "namespace: shop", "namespace: "+c.namespace, 1))
	c.await(consumer, "nothing but refusals", func(lines []string) bool {
		return len(lines) == 5 && strings.Count(strings.Join(lines, "\n"), "error: ") == len(lines)
	}, "get", "-n", "5", url)
	says(t, ctl(t, consumer, "explain", c.namespace+"/web"), "personal-data")

	c.start(consumer, kind.Pod{Name: "web", App: "web"})
	c.eventually(consumer, consumer+"/web", "get", "-n", "5", url)
}
