package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// maxCompared is how many other exports of one pod an export is compared with.
const maxCompared = 32

// sharedPods finds the exports that have a pod in common. Only if there are any does it read their rules: a route table is large.
func (c *Cluster) sharedPods(ctx context.Context, readSlices func() (slicesByService, error)) (out check.SharedPods, err error) {
	exports, err := list[metav1.PartialObjectMetadata](ctx, c.objects.Resource(mcs.SchemeGroupVersion.WithResource("serviceexports")))
	if err != nil || len(exports) < 2 {
		return out, err
	}
	all, err := readSlices()
	if err != nil {
		return out, err
	}
	if out.Pairs = pairs(exports, all); len(out.Pairs) == 0 {
		return out, nil
	}
	if out.AccessPolicies, err = list[api.AccessPolicy](ctx, c.objects.Resource(api.GroupVersion.WithResource("accesspolicies"))); err != nil {
		return out, err
	}
	out.Served, err = c.served(ctx)
	return out, err
}

// pairs lists the exports with a pod in common, by name.
func pairs(exports []metav1.PartialObjectMetadata, all slicesByService) []check.ExportPair {
	type use struct {
		export federation.ServiceName
		ports  []int32
	}
	var out []check.ExportPair
	uses, at := map[string][]use{}, map[[2]federation.ServiceName]int{}
	for i := range exports {
		name := federation.ServiceName{Namespace: exports[i].Namespace, Name: exports[i].Name}
		for pod, ports := range podsOf(&exports[i], all) {
			for _, other := range uses[pod] {
				key := [2]federation.ServiceName{other.export, name}
				if _, known := at[key]; !known {
					at[key], out = len(out), append(out, check.ExportPair{A: other.export, B: name})
				}
				if slices.ContainsFunc(ports, func(port int32) bool { return slices.Contains(other.ports, port) }) {
					out[at[key]].SamePort = true
				}
			}
			if len(uses[pod]) < maxCompared {
				uses[pod] = append(uses[pod], use{name, ports})
			}
		}
	}
	slices.SortFunc(out, func(a, b check.ExportPair) int { return cmp.Or(a.A.Compare(b.A), a.B.Compare(b.B)) })
	return out
}

// podsOf has the ports of an export's pods. An endpoint that names no pod goes by its address and port: a machine has many services.
func podsOf(export *metav1.PartialObjectMetadata, all slicesByService) map[string][]int32 {
	out := map[string][]int32{}
	for _, slice := range all[types.NamespacedName{Namespace: export.Namespace, Name: cmp.Or(export.Annotations[api.AnnotationEndpointsFrom], export.Name)}] {
		if boundservice.Ours(&slice) {
			continue
		}
		for _, e := range slice.Endpoints {
			for _, p := range slice.Ports {
				port := ptr.Deref(p.Port, 0)
				pod := fmt.Sprint(e.Addresses, port)
				if ref := e.TargetRef; ref != nil && ref.Kind == "Pod" {
					pod = cmp.Or(ref.Namespace, export.Namespace) + "/" + ref.Name
				}
				out[pod] = append(out[pod], port)
			}
		}
	}
	return out
}

// served is what the first gateway that answers serves.
func (c *Cluster) served(ctx context.Context) (map[federation.ServiceName]table.Served, error) {
	pods, err := c.kube.CoreV1().Pods(c.deps.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + gateway})
	if err != nil {
		return nil, err
	}
	err = errors.New("no gateway is ready")
	for i := range pods.Items {
		p := &pods.Items[i]
		if !check.PodReady(&p.Status) {
			continue
		}
		var body []byte
		if body, err = c.deps.Admin(p.Name, AdminPort(p)).Raw(ctx, "/config"); err != nil {
			continue
		}
		var config struct{ Served []table.Served }
		if err := json.Unmarshal(body, &config); err != nil {
			return nil, fmt.Errorf("reading a gateway's route table: %w", err)
		}
		out := map[federation.ServiceName]table.Served{}
		for _, served := range config.Served {
			out[served.Port.Service] = served
		}
		return out, nil
	}
	return nil, err
}
