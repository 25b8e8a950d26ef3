package serviceimport

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// derived describes a selectorless Service whose endpoints are this cluster's gateways. Its
// cluster IP is an import's ClusterSet IP, or the address of one pod of a headless import.
//
// It never has the export's sessionAffinity or internalTrafficPolicy. Every gateway picks the same
// pod for a client, and kube-proxy would tie the client to one gateway, or to a node without any.
type derived struct {
	owner owner
	name  string
	ports []federation.ExportedPort
	// egress are the egress ports of its ports of the owner's protocol, by number.
	egress              map[uint16]uint16
	labels, annotations map[string]string
	// mcsLabels are those of a copy of each slice, for readers of the MCS API; nil makes no copies.
	mcsLabels map[string]string
	// dualStack asks for a cluster IP of each family; nil leaves the Service as it is.
	dualStack *bool
	// prefersZone has kube-proxy send clients to the gateways of their own zone.
	prefersZone bool
}

// clusterSetService is the Service behind an import's ClusterSet IP. The endpoints in its slices
// are this cluster's gateways, so this cluster is their source.
func clusterSetService(view *reconcile.View, i *mcs.ServiceImport, m merged, egress map[uint16]uint16) derived {
	return derived{
		owner: owner{service: nameOf(i)}, name: DerivedName(nameOf(i)), ports: m.ports, egress: egress, dualStack: dualStack(view, m),
		prefersZone: federation.PrefersZone(m.properties.TrafficDistribution),
		labels:      map[string]string{mcs.LabelServiceName: i.Name},
		mcsLabels:   map[string]string{mcs.LabelServiceName: i.Name, mcs.LabelSourceCluster: string(view.Self)},
	}
}

// dualStack says whether an import needs more than the cluster's primary IP family. Gateways
// translate between families, so the primary one always works. It is nil while the gateways have
// not shown that they listen on both: their absence must not take an address away.
func dualStack(view *reconcile.View, m merged) *bool {
	gateways := view.GatewayFamilies()
	if len(gateways) < 2 {
		return nil
	}
	return ptr.To(slices.Contains(m.families, gateways[1]))
}

// protocol is that of the ports in the slices.
func (d derived) protocol() federation.Protocol { return cmp.Or(d.owner.protocol, federation.TCP) }

// servicePorts are the ports whose failure on a gateway takes that gateway out of the slices. A
// gateway reports the failure of a pod's port under its service port, which other pods share.
func (d derived) servicePorts() (out []federation.ServicePort) {
	if d.owner.isPod() {
		return nil
	}
	for _, p := range d.ports {
		if p.Protocol == d.protocol() {
			out = append(out, p.Of(d.owner.service))
		}
	}
	return out
}

// portName is the port's own, or a made-up one where a Service of several ports must name each.
func (d derived) portName(p federation.ExportedPort) string {
	if p.Name != "" || len(d.ports) == 1 {
		return p.Name
	}
	return "port-" + strconv.Itoa(int(p.Port))
}

// writeService creates or updates a derived Service. It returns notManagedError when there is one
// of that name that is not ours.
func (c *Controller) writeService(ctx context.Context, i *mcs.ServiceImport, d derived) (*corev1.Service, error) {
	have := &corev1.Service{Namespace: i.Namespace, Name: d.name}
	found, err := c.read(ctx, "Service", have)
	if err != nil {
		return nil, err
	}
	want := have.DeepCopy()
	c.own(i, want, d.labels)
	for key, value := range d.annotations {
		metav1.SetMetaDataAnnotation(&want.ObjectMeta, key, value)
	}
	delete(want.Annotations, api.AnnotationPodAbsentSince)
	delete(want.Labels, labelKeptSince)
	want.Spec.Type, want.Spec.Selector, want.Spec.Ports = corev1.ServiceTypeClusterIP, nil, nil
	for _, p := range d.ports {
		want.Spec.Ports = append(want.Spec.Ports, corev1.ServicePort{
			Name: d.portName(p), Protocol: corev1.Protocol(p.Protocol), AppProtocol: pointer(p.AppProtocol),
			Port: int32(p.Port), TargetPort: intstr.FromInt32(int32(p.Port)),
		})
	}
	if want.Spec.TrafficDistribution = nil; d.prefersZone { // some proxies read hints only then; every supported Kubernetes knows this value
		want.Spec.TrafficDistribution = ptr.To(preferClose)
	}
	switch spec := &want.Spec; {
	case d.dualStack == nil:
	case *d.dualStack:
		spec.IPFamilyPolicy = ptr.To(corev1.IPFamilyPolicyPreferDualStack)
	case found:
		spec.IPFamilyPolicy = ptr.To(corev1.IPFamilyPolicySingleStack)
		spec.IPFamilies, spec.ClusterIPs = spec.IPFamilies[:min(1, len(spec.IPFamilies))], spec.ClusterIPs[:min(1, len(spec.ClusterIPs))]
	}
	return want, c.write(ctx, found, have, want)
}

// writeSlices keeps one EndpointSlice for each IP family of a derived Service, and says in out what
// is behind them.
func (c *Controller) writeSlices(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, service *corev1.Service, d derived, out *outcome) error {
	list, err := c.gatewaySlices(ctx, service, d.protocol())
	if err != nil {
		return err
	}
	existing := addressesOf(list)
	usable, declined := candidates(view.Gateways, d)
	offered := len(usable)
	usable = slices.DeleteFunc(usable, func(address string) bool {
		return !slices.Contains(service.Spec.IPFamilies, corev1.IPFamily(addressType(address)))
	})
	out.noFamily = out.noFamily || offered > 0 && len(usable) == 0
	out.unserved = len(usable) == 0
	if !out.unserved && boundservice.NoGateway(i) { // an earlier leader has given up on the others
		declined = append(declined, existing...)
	}
	now := c.now()
	last := c.seen.see(now, view.Gateways, usable, existing)
	addresses, wait := next(now, existing, usable, declined, last)
	since, soon := away(now, usable, last)
	out.away, out.wait, out.endpoints = since, sooner(out.wait, sooner(soon, wait)), len(addresses)
	families := map[discoveryv1.AddressType][]discoveryv1.Endpoint{}
	for _, slice := range list { // a family may have no gateway any more
		families[slice.AddressType] = nil
	}
	for _, e := range d.endpoints(addresses, view.Gateways) { // the ready ones come first
		if family := addressType(e.Addresses[0]); isReady(e) || len(families[family]) > 0 {
			families[family] = append(families[family], e)
		}
	}
	for _, family := range slices.Sorted(maps.Keys(families)) {
		slice := d.slice(i.Namespace, family, families[family])
		if err := c.writeSlice(ctx, i, slice); err != nil {
			return err
		}
		if len(list) == 0 && d.owner.isPod() {
			c.propagation.begin(client.ObjectKeyFromObject(service), c.now())
		}
		// A change of gateways brings us here again, after the slices that kube-proxy reads of all other imports.
		if d.mcsLabels == nil || len(list) > 0 && !slices.Equal(existing, addresses) {
			continue
		}
		slice = d.slice(i.Namespace, family, families[family])
		slice.Name, slice.Labels = slice.Name+mcsSuffix, d.mcsLabels
		if err := c.writeSlice(ctx, i, slice); err != nil {
			return err
		}
	}
	return nil
}

// slice is the EndpointSlice that names the gateways of one family.
func (d derived) slice(namespace string, family discoveryv1.AddressType, gateways []discoveryv1.Endpoint) *discoveryv1.EndpointSlice {
	slice := &discoveryv1.EndpointSlice{ObjectMeta: gatewaySliceMeta(namespace, d.name, family, d.protocol()), AddressType: family, Endpoints: append([]discoveryv1.Endpoint{}, gateways...)}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: d.name}
	for _, p := range d.ports {
		// kube-proxy rejects a port that no slice has. The import's conditions say why it has none.
		if egress, has := d.egress[p.Port]; has && p.Protocol == d.protocol() {
			p.Name, p.Port = d.portName(p), egress
			slice.Ports = append(slice.Ports, endpointPort(p))
		}
	}
	return slice
}

func endpointPort(p federation.ExportedPort) discoveryv1.EndpointPort {
	return discoveryv1.EndpointPort{Name: &p.Name, Protocol: ptr.To(corev1.Protocol(p.Protocol)), Port: ptr.To(int32(p.Port)), AppProtocol: pointer(p.AppProtocol)}
}

// writeSlice creates an EndpointSlice, or gives the one of its name its labels, endpoints and ports.
func (c *Controller) writeSlice(ctx context.Context, i *mcs.ServiceImport, slice *discoveryv1.EndpointSlice) error {
	have := &discoveryv1.EndpointSlice{Namespace: slice.Namespace, Name: slice.Name}
	found, err := c.read(ctx, "EndpointSlice", have)
	if err != nil {
		return err
	}
	want := have.DeepCopy()
	delete(want.Labels, mcs.LabelServiceName) // a Service's stored slices may have them too
	delete(want.Labels, mcs.LabelSourceCluster)
	c.own(i, want, slice.Labels)
	want.Labels[discoveryv1.LabelManagedBy] = api.ManagedBy
	want.AddressType, want.Endpoints, want.Ports = slice.AddressType, slice.Endpoints, slice.Ports
	return c.write(ctx, found, have, want)
}

// gatewaySlices are those that we have written for a derived Service. Their names are known: a list
// would go through all of a namespace's, for each import in it.
func (c *Controller) gatewaySlices(ctx context.Context, service *corev1.Service, protocol federation.Protocol) ([]discoveryv1.EndpointSlice, error) {
	var out []discoveryv1.EndpointSlice
	for _, family := range []discoveryv1.AddressType{discoveryv1.AddressTypeIPv4, discoveryv1.AddressTypeIPv6} {
		have := discoveryv1.EndpointSlice{ObjectMeta: gatewaySliceMeta(service.Namespace, service.Name, family, protocol)}
		err := c.client.Get(ctx, client.ObjectKeyFromObject(&have), &have)
		if client.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if err == nil && managed(&have) {
			out = append(out, have)
		}
	}
	return out, nil
}

// dropDerived deletes a derived Service and its slices, as far as they exist and are ours.
func (c *Controller) dropDerived(ctx context.Context, namespace, name string) error {
	service := &corev1.Service{Namespace: namespace, Name: name}
	for _, protocol := range []federation.Protocol{federation.TCP, federation.UDP} {
		if err := c.dropGatewaySlices(ctx, service, protocol); err != nil {
			return err
		}
	}
	if err := c.client.Get(ctx, client.ObjectKeyFromObject(service), service); err != nil || !managed(service) {
		return client.IgnoreNotFound(err)
	}
	return c.discard(ctx, service)
}

func (c *Controller) dropGatewaySlices(ctx context.Context, service *corev1.Service, protocol federation.Protocol) error {
	list, err := c.gatewaySlices(ctx, service, protocol)
	if err != nil {
		return err
	}
	for i := range list {
		copied := &discoveryv1.EndpointSlice{}
		err := c.client.Get(ctx, client.ObjectKey{Namespace: service.Namespace, Name: list[i].Name + mcsSuffix}, copied)
		if err == nil && managed(copied) {
			err = c.discard(ctx, copied)
		}
		if client.IgnoreNotFound(err) != nil {
			return err
		}
		if err := c.discard(ctx, &list[i]); err != nil { // last: the copy is found by it
			return err
		}
	}
	return nil
}

// mcsSuffix ends the name of a slice's copy that has the MCS labels.
const mcsSuffix = "-mcs"

func gatewaySliceMeta(namespace, service string, family discoveryv1.AddressType, protocol federation.Protocol) metav1.ObjectMeta {
	name := service + "-" + strings.ToLower(string(family))
	if protocol == federation.UDP {
		name += "-udp"
	}
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

func addressType(address string) discoveryv1.AddressType {
	if ip, err := netip.ParseAddr(address); err == nil && ip.Is6() {
		return discoveryv1.AddressTypeIPv6
	}
	return discoveryv1.AddressTypeIPv4
}

// addressesOf are the gateways that get new clients.
func addressesOf(list []discoveryv1.EndpointSlice) []string {
	var out []string
	for _, slice := range list {
		for _, e := range slice.Endpoints {
			if isReady(e) {
				out = append(out, e.Addresses...)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// writeUDPSlices keeps the EndpointSlices for a derived Service's UDP ports. They are apart from
// those for TCP because their endpoints can differ: a gateway that cannot
// open a UDP port still takes TCP clients.
func (c *Controller) writeUDPSlices(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, service *corev1.Service, d derived, out *outcome) error {
	if len(d.egress) == 0 {
		return c.dropGatewaySlices(ctx, service, federation.UDP)
	}
	var udp outcome
	err := c.writeSlices(ctx, view, i, service, d, &udp)
	out.udpEndpoints, out.wait = udp.endpoints, sooner(out.wait, udp.wait)
	return err
}

const (
	// labelKeptSince is on a derived Service that has outlived its import. It says since when, in seconds since 1970.
	labelKeptSince = api.GroupName + "/kept-since"
	// addressRetention is how long such a Service keeps its cluster IP for an import that comes back.
	addressRetention = 5 * time.Minute
	// maxKeptAddresses bounds these Services in a cluster; the oldest go first.
	maxKeptAddresses = 256
	// releaseEvery is how often both limits are applied.
	releaseEvery = 5 * time.Second
)

// keepAddresses lets the derived Services of an import outlive it, so that a caller who has cached an address still
// has the right one if the service is exported again. They lose their slices, so kube-proxy refuses calls meanwhile.
func (c *Controller) keepAddresses(ctx context.Context, name federation.ServiceName) error {
	services, err := c.podServices(ctx, name)
	if err != nil {
		return err
	}
	services = slices.DeleteFunc(services, func(s *corev1.Service) bool { return s.Annotations[api.AnnotationPodHostname] != "true" })
	var own corev1.Service
	if err := c.client.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: DerivedName(name)}, &own); client.IgnoreNotFound(err) != nil {
		return err
	}
	for _, s := range append(services, &own) {
		if !managed(s) || isKept(s) {
			continue
		}
		want := s.DeepCopy()
		want.OwnerReferences, want.Labels[labelKeptSince] = nil, strconv.FormatInt(c.now().Unix(), 10)
		delete(want.Annotations, api.AnnotationEgressPorts) // they may go to another import
		if err := errors.Join(c.dropGatewaySlices(ctx, s, federation.TCP), c.dropGatewaySlices(ctx, s, federation.UDP), client.IgnoreNotFound(c.patch(ctx, s, want))); err != nil {
			return err
		}
	}
	return nil
}

// isKept is false for a Service that has an import again. Such a one may still have the label stored.
func isKept(s *corev1.Service) bool {
	return metav1.HasLabel(s.ObjectMeta, labelKeptSince) && metav1.GetControllerOf(s) == nil
}

// keptSince is 1970 for a label that cannot be read.
func keptSince(s *corev1.Service) time.Time {
	seconds, _ := strconv.ParseInt(s.Labels[labelKeptSince], 10, 64)
	return time.Unix(seconds, 0)
}

// keepReleasing runs releaseAddresses, on the leader.
func (c *Controller) keepReleasing(ctx context.Context) error {
	for tick := time.Tick(releaseEvery); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			if err := c.releaseAddresses(ctx, maxKeptAddresses); err != nil {
				log.FromContext(ctx).Error(err, "releasing the addresses of deleted imports")
			}
		}
	}
}

// releaseAddresses deletes the kept Services whose retention is over, and all but the newest limit.
func (c *Controller) releaseAddresses(ctx context.Context, limit int) error {
	var list corev1.ServiceList
	if err := c.client.List(ctx, &list, client.HasLabels{labelKeptSince}); err != nil {
		return err
	}
	kept := slices.DeleteFunc(list.Items, func(s corev1.Service) bool { return !managed(&s) || !isKept(&s) })
	slices.SortFunc(kept, func(a, b corev1.Service) int { return keptSince(&b).Compare(keptSince(&a)) })
	var failed []error
	for i := range kept {
		if s := &kept[i]; i >= limit || c.now().Sub(keptSince(s)).Abs() >= addressRetention {
			// A conflict means that an import may have taken it back.
			if err := c.client.Delete(ctx, s, client.Preconditions{ResourceVersion: &s.ResourceVersion}); !apierrors.IsConflict(err) {
				failed = append(failed, client.IgnoreNotFound(err))
			}
		}
	}
	return errors.Join(failed...)
}
