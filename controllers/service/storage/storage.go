// Package storage finds out whether the pods behind a Service keep data in a volume claim.
//
// It leaves what follows from that to controllers/service/export and controllers/setup/upgrade. Any goroutine may call it.
package storage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=list

// maxWorkloads bounds the pods that are read for one Service.
const maxWorkloads = 8

// Finding is what some pods of a Service have shown. The zero value is that nothing is known.
type Finding struct {
	federation.Storage
	// read has the result for each pod that was read, by its name and UID. A pod's volumes never change.
	read map[string]federation.Storage
}

// Find reads one pod of each workload behind a Service's slices, unless last has read it. The Storage is unknown while the
// slices list no pod that exists.
func Find(ctx context.Context, kube client.Reader, list []discoveryv1.EndpointSlice, last Finding) (Finding, error) {
	out := Finding{read: map[string]federation.Storage{}}
	workloads := map[string]*corev1.ObjectReference{}
	for i := range list {
		for _, e := range list[i].Endpoints {
			ref := e.TargetRef
			if ref == nil || ref.Kind != "Pod" || ref.Namespace != "" && ref.Namespace != list[i].Namespace {
				out.Storage = federation.StorageNone
				continue
			}
			// The pods of a StatefulSet or a ReplicaSet differ only in the last part of their names.
			if workload := cmp.Or(ref.Name[:strings.LastIndexByte(ref.Name, '-')+1], ref.Name); workloads[workload] == nil || last.read[keyOf(ref)] != "" {
				workloads[workload] = ref
			}
		}
	}
	for _, workload := range slices.Sorted(maps.Keys(workloads))[:min(len(workloads), maxWorkloads)] {
		ref := workloads[workload]
		found := last.read[keyOf(ref)]
		if found == "" {
			var pods corev1.PodList // the operator may list pods, but not get them
			if err := kube.List(ctx, &pods, client.InNamespace(list[0].Namespace), client.MatchingFields{"metadata.name": ref.Name}); err != nil {
				return last, fmt.Errorf("reading pod %s: %w", ref.Name, err)
			}
			if len(pods.Items) == 0 {
				continue
			}
			found = storageOf(&pods.Items[0].Spec)
		}
		if out.read[keyOf(ref)] = found; out.Storage != federation.StorageClaims {
			out.Storage = found
		}
	}
	return out, nil
}

func keyOf(pod *corev1.ObjectReference) string { return pod.Name + "/" + string(pod.UID) }

func storageOf(pod *corev1.PodSpec) federation.Storage {
	writable := func(name string) bool {
		return slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool {
			return v.Name == name && v.PersistentVolumeClaim != nil && !v.PersistentVolumeClaim.ReadOnly
		})
	}
	for _, c := range slices.Concat(pod.Containers, pod.InitContainers) {
		if slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return !m.ReadOnly && writable(m.Name) }) ||
			slices.ContainsFunc(c.VolumeDevices, func(d corev1.VolumeDevice) bool { return writable(d.Name) }) {
			return federation.StorageClaims
		}
	}
	return federation.StorageNone
}
