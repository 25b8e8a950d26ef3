// Command fluxsync applies the manifests on its standard input as one Flux Kustomization would, with Flux's own
// applier: server-side, with drift correction, pruning, and health checks by kstatus. It prints what it has changed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"strings"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/cli-utils/pkg/object"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

const group = "kustomize.toolkit.fluxcd.io"

func main() {
	cluster := flag.String("context", "", "context in the kubeconfig")
	inventory := flag.String("inventory", "", "file that lists the objects of the last sync")
	wait := flag.Duration("wait", 0, "how long to wait until all objects are healthy")
	flag.Parse()
	ctrllog.SetLogger(logr.Discard())
	if err := run(context.Background(), *cluster, *inventory, *wait); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, cluster, inventory string, wait time.Duration) error {
	manager, err := connect(cluster)
	if err != nil {
		return err
	}
	objects, err := utils.ReadObjects(os.Stdin)
	if err = errors.Join(err, normalize.UnstructuredList(objects)); err != nil {
		return err
	}
	manager.SetOwnerLabels(objects, "fleet", "flux-system")
	applied, err := manager.ApplyAllStaged(ctx, objects, ssa.DefaultApplyOptions())
	if report(applied); err != nil {
		return err
	}
	if err := prune(ctx, manager, inventory, objects); err != nil || wait == 0 {
		return err
	}
	return manager.WaitForSetWithContext(ctx, applied.ToObjMetadataSet(), ssa.WaitOptions{Interval: 5 * time.Second, Timeout: wait})
}

func connect(cluster string) (*ssa.ResourceManager, error) {
	rest, err := config.GetConfigWithContext(cluster)
	if err != nil {
		return nil, err
	}
	kube, err := client.New(rest, client.Options{})
	if err != nil {
		return nil, err
	}
	poller := polling.NewStatusPoller(kube, kube.RESTMapper(), polling.Options{})
	return ssa.NewResourceManager(kube, poller, ssa.Owner{Field: "kustomize-controller", Group: group}), nil
}

// prune deletes what the inventory has and objects lack. After a failure the inventory keeps those, for the next sync.
func prune(ctx context.Context, manager *ssa.ResourceManager, inventory string, objects []*unstructured.Unstructured) error {
	text, err := os.ReadFile(inventory) //nolint:gosec // the caller names the file
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	before, err := utils.ReadObjects(strings.NewReader(string(text)))
	if err != nil {
		return err
	}
	var stale []*unstructured.Unstructured
	current := object.UnstructuredSetToObjMetadataSet(objects)
	for _, o := range before {
		if !current.Contains(object.UnstructuredToObjMetadata(o)) {
			stale = append(stale, o)
		}
	}
	options := ssa.DefaultDeleteOptions()
	options.Exclusions = map[string]string{group + "/prune": "disabled"}
	deleted, failure := manager.DeleteAll(ctx, stale, options)
	if report(deleted); failure != nil {
		objects = append(objects, stale...)
	}
	next, err := utils.ObjectsToYAML(objects)
	return errors.Join(failure, err, os.WriteFile(inventory, []byte(next), 0o600)) //nolint:gosec // the caller names the file
}

func report(changes *ssa.ChangeSet) {
	if changes == nil {
		return
	}
	for _, entry := range changes.Entries {
		if entry.Action != ssa.UnchangedAction && entry.Action != ssa.SkippedAction {
			fmt.Println(entry)
		}
	}
}
