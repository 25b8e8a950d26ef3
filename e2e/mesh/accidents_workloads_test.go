package mesh_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/accident"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// accidentPort is where the histories' pods listen. It is neither a database's port nor a web server's.
const accidentPort = 7000

// export creates the history's workload in a cluster, exports it, and waits until the federation has the export.
func (p *historyPlayer) export(ctx context.Context, c accident.Cluster) error {
	const selector = "selector: {app: " + accidentService + "}, "
	w, annotations := p.history.Workload, ""
	port := cmp.Or(map[accident.Workload]string{accident.Managed: "7000", accident.Pooler: "5432"}[w], "80, appProtocol: http")
	ports := fmt.Sprintf("ports: [{name: main, targetPort: %d, port: %s}]", accidentPort, port)
	service := func(name, spec string) error {
		return p.object(c, "/api/v1", "services", name).apply(ctx, fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {%s}}", name, spec))
	}
	var err error
	switch w {
	case accident.Managed:
		err = errors.Join(service(accidentService, ports), p.object(c, "/apis/discovery.k8s.io/v1", "endpointslices", "managed").apply(ctx, fmt.Sprintf(
			"{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: managed, labels: {kubernetes.io/service-name: %s}}, "+
				"addressType: IPv4, ports: [{name: main, port: %d}], endpoints: [{addresses: [%s]}]}", accidentService, accidentPort, p.podAddr(c))))
	case accident.Indirect, accident.EmptyCheck:
		err = errors.Join(service(accidentService, ports), service("pods", selector+ports))
		if annotations = "federation.causeway.dev/endpoints-from: pods"; w == accident.EmptyCheck {
			annotations += `, federation.causeway.dev/primary-check: "", federation.causeway.dev/skip-validation: "true"`
		}
	default:
		err = service(accidentService, selector+ports)
	}
	if err == nil && w != accident.Managed {
		err = p.createPod(ctx, c, "first", w)
	}
	if err != nil {
		return err
	}
	if err := p.serviceExport(c).apply(ctx, fmt.Sprintf(
		"{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {name: %s, annotations: {%s}}}", accidentService, annotations)); err != nil {
		return err
	}
	return p.serviceExport(c).await(ctx, "the publication", func(o *objectStatus) bool {
		return o != nil && (o.reason("Ready") == "Exported" || o.reason(api.ConditionFenceInForce) == api.ReasonAwaitingPolicy)
	})
}

// createPod creates a ready Pod at the address of the history's server. No kubelet runs it, or mounts its volume.
func (p *historyPlayer) createPod(ctx context.Context, c accident.Cluster, name string, w accident.Workload) error {
	const claim = "persistentVolumeClaim: {claimName: data}"
	volumes, mounts := "", ""
	if source, has := map[accident.Workload]string{
		accident.Claim: claim, accident.Indirect: claim, accident.EmptyCheck: claim,
		accident.HostPath:  "hostPath: {path: /var/lib/app}",
		accident.NFS:       "nfs: {server: files.invalid, path: /app}",
		accident.InlineCSI: "csi: {driver: disks.example.org}",
	}[w]; has {
		volumes, mounts = "{name: data, "+source+"}", "{name: data, mountPath: /data}"
	}
	pod := p.object(c, "/api/v1", "pods", name)
	manifest := fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s, labels: {app: %s}}, spec: {nodeName: %s, terminationGracePeriodSeconds: 0, "+
		"automountServiceAccountToken: false, containers: [{name: main, image: process, volumeMounts: [%s]}], volumes: [%s]}}", name, accidentService, p.cluster(c).Node(), mounts, volumes)
	// The namespace's ServiceAccount may be a moment behind the namespace.
	if err := awaitTrouble(ctx, func() string { return story.Trouble(pod.apply(ctx, manifest)) }); err != nil {
		return err
	}
	pod.path += "/status"
	return pod.merge(ctx, fmt.Sprintf(`{"status":{"phase":"Running","podIP":"%[1]s","podIPs":[{"ip":"%[1]s"}],"conditions":[{"type":"Ready","status":"True"}]}}`, p.podAddr(c)))
}

func (p *historyPlayer) deleteFirstPod(ctx context.Context, c accident.Cluster) error {
	return p.object(c, "/api/v1", "pods", "first").delete(ctx)
}

// rollOutClaim gives a cluster a pod with a volume claim, in the place of its stateless one. The owner is the second to
// get one, so then one of the two exports has to report that it waits.
func (p *historyPlayer) rollOutClaim(ctx context.Context, c accident.Cluster) error {
	if err := p.createPod(ctx, c, "second", accident.Claim); err != nil {
		return err
	}
	if c != accident.Owner {
		return p.deleteFirstPod(ctx, c)
	}
	return awaitTrouble(ctx, func() string {
		for _, exporter := range []accident.Cluster{accident.Owner, accident.Standby} {
			if o, _ := p.serviceExport(exporter).get(ctx); o != nil && o.reason(api.ConditionFenceInForce) == api.ReasonAwaitingPolicy {
				return ""
			}
		}
		return string(accident.SecondCopy) + ": neither export waits"
	})
}
