//go:build e2ekind

package kind_test

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	manual "github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/internal/stateful"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// stretchedStory runs config/samples/stretched in pods. Those fill two cores, so `make bench-stateful` has the faults.
func stretchedStory(t *testing.T) {
	playStory(t,
		chapter{"ThreeClustersHaveImagesAndVolumes", prepareStretched},
		chapter{"MembersStartAsTheGuideSays", startStretched},
		chapter{"TheirClientsWriteFromAPod", writeFromPod},
		chapter{"CheckNamesAnOmittedPort", omitPeerPort},
	)
}

func prepareStretched(t *testing.T) {
	federate(t, []string{backup, consumer})
	ctx := within(t, 10*time.Minute)
	loadStandIns(t)
	for _, cluster := range clusters() {
		kubectl(t, cluster, "label", "namespace", "shop", "pod-security.kubernetes.io/enforce=restricted")
		for _, system := range stateful.Systems() {
			if err := lab.SupplyNamedVolume(ctx, cluster, "e2e-"+system.Name); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func startStretched(t *testing.T) {
	follow(t, newSampleReader(t), manual.Page{File: "stretched.md"}) // its section "Start the members"
	for _, system := range stateful.Systems() {
		if text := checkService(t, system.Name); strings.Contains(text, "service-peers") || !strings.Contains(text, "the import leads to pods") {
			t.Errorf("check says of the sample:\n%s", text)
		}
	}
}

func checkService(t *testing.T, name string) string {
	text, _ := lab.Ctl(t.Context(), consumer, "", "check", "--service", "shop/"+name) // other warnings set the exit code
	return text
}

// written waits until a system has acknowledged so many writes.
func written(t *testing.T, system string, least int) (r stateful.Report) {
	t.Helper()
	pod := shop(t).kubectl(consumer, "get", "pods", "--selector", "app=writer", "--output", "jsonpath={.items[0].metadata.name}")
	err := kind.Await(within(t, time.Minute), "writes to "+system, func(ctx context.Context) error {
		text, err := lab.Kubectl(ctx, consumer, "get", "--raw", "/api/v1/namespaces/shop/pods/"+pod+":8080/proxy/"+system)
		if err == nil && (json.Unmarshal([]byte(text), &r) != nil || r.Acknowledged < least) {
			err = fmt.Errorf("the writer says %s", text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func writeFromPod(t *testing.T) {
	shop(t).kubectl(consumer, "create", "serviceaccount", "writer")
	if err := lab.StartProgram(within(t, 3*time.Minute), consumer, "writer", filepath.Join(bin, "e2e-writer"), 8080); err != nil {
		t.Fatal(err)
	}
	for _, system := range stateful.Systems() {
		r := written(t, system.Name, 10)
		if t.Logf("%s: %+v", system.Name, r); r.Lost > 0 {
			t.Errorf("%s has lost %d writes", system.Name, r.Lost)
		}
	}
	shop(t).kubectl(consumer, "delete", "deployment", "writer")
}

func omitPeerPort(t *testing.T) {
	shop(t).kubectl(consumer, "patch", "service", "etcd", "--type=json", "--patch", `[{"op": "remove", "path": "/spec/ports/1"}]`)
	story.Contains(t, checkService(t, "etcd"), "omits ports of its pods: 2380 (peer)")
}
