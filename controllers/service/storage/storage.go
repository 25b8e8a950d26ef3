// Package storage looks for signs that an exported service keeps data: in its pods' volumes, its ports, its checks and its endpoints.
//
// It leaves what follows from that to controllers/service/export and controllers/setup/upgrade. Any goroutine may call it.
//
// Invariants:
//  1. A writable volume is a sign unless its kind or its path is known to hold no data.
//  2. An export has no sign only once a pod of each of its workloads has been read.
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

// Export is what is looked at.
type Export struct {
	// Annotations are the ServiceExport's.
	Annotations map[string]string
	Service     *corev1.Service
	// Slices have the export's endpoints, which may be another Service's.
	Slices []discoveryv1.EndpointSlice
}

// Finding is what an export has shown. The zero value is that nothing is known.
type Finding struct {
	federation.Storage
	// Sign is a clause that names the sign of data, such as "port 5432 is a database's or a broker's".
	Sign string
	// Vacant says that this or an earlier search has found no endpoint.
	Vacant bool
	// volumes has the volume with data, or "", of each pod that was read, by its name and UID. A pod's volumes never change.
	volumes map[string]string
}

// Find returns the first sign of data. It reads one pod of each workload, unless last has read it, for as long as ctx allows.
// After an error the Storage is unknown, and a search that is given the Finding goes on where this one has stopped.
func Find(ctx context.Context, kube client.Reader, export Export, last Finding) (Finding, error) {
	out := Finding{Vacant: last.Vacant, volumes: map[string]string{}}
	workloads, external := workloadsOf(export.Slices, last)
	out.Vacant = out.Vacant || len(workloads) == 0 && !external
	if out.Sign = cmp.Or(checkSign(export.Annotations), portSign(export, external)); out.Sign != "" {
		out.Storage = federation.StorageClaims
		return out, nil
	}
	for _, ref := range workloads {
		if volume, read := last.volumes[keyOf(ref)]; read {
			out.volumes[keyOf(ref)] = volume
		}
	}
	for _, ref := range workloads {
		volume, read := out.volumes[keyOf(ref)]
		if !read {
			var pods corev1.PodList // the operator may list pods, but not get them
			if err := kube.List(ctx, &pods, client.InNamespace(export.Service.Namespace), client.MatchingFields{"metadata.name": ref.Name}); err != nil {
				return out, fmt.Errorf("reading pod %s: %w", ref.Name, err)
			}
			if len(pods.Items) == 0 {
				continue
			}
			volume = dataVolume(&pods.Items[0].Spec)
			out.volumes[keyOf(ref)] = volume
		}
		if volume != "" {
			out.Storage, out.Sign = federation.StorageClaims, "a pod writes to the volume "+volume
			return out, nil
		}
	}
	if external || len(out.volumes) > 0 {
		out.Storage = federation.StorageNone
	}
	return out, nil
}

// workloadsOf returns one pod of each workload, by name, and prefers one that has been read. external says that some endpoint
// is no pod of the namespace.
func workloadsOf(list []discoveryv1.EndpointSlice, last Finding) (pods []*corev1.ObjectReference, external bool) {
	workloads := map[string]*corev1.ObjectReference{}
	for i := range list {
		for _, e := range list[i].Endpoints {
			ref := e.TargetRef
			if ref == nil || ref.Kind != "Pod" || ref.Namespace != "" && ref.Namespace != list[i].Namespace {
				external = true
				continue
			}
			// The pods of a StatefulSet or a ReplicaSet differ only in the last part of their names.
			workload := cmp.Or(ref.Name[:strings.LastIndexByte(ref.Name, '-')+1], ref.Name)
			if _, read := last.volumes[keyOf(ref)]; read || workloads[workload] == nil {
				workloads[workload] = ref
			}
		}
	}
	for _, workload := range slices.Sorted(maps.Keys(workloads)) {
		pods = append(pods, workloads[workload])
	}
	return pods, external
}

func keyOf(pod *corev1.ObjectReference) string { return pod.Name + "/" + string(pod.UID) }
