package clusterdns

import (
	"context"
	"fmt"
	"net/netip"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

// Finding is the result of one check.
type Finding struct {
	// Name says what was checked.
	Name string
	// OK is also false if the answer could not be read.
	OK bool
	// Message says what was seen and, unless OK, what to do.
	Message string
}

func passed(name, format string, args ...any) Finding {
	return Finding{Name: name, OK: true, Message: fmt.Sprintf(format, args...)}
}

func failed(name, format string, args ...any) Finding {
	return Finding{Name: name, Message: fmt.Sprintf(format, args...)}
}

// Check looks at everything that a name in Zone depends on, as far as the API server
// shows it. It sends no DNS query.
func Check(ctx context.Context, kube client.Client, namespace string) ([]Finding, error) {
	service, err := serviceAddress(ctx, kube, namespace)
	if err != nil {
		return nil, err
	}
	findings := []Finding{checkAPI(kube.RESTMapper()), checkServers(ctx, kube, namespace, service), checkForwarding(ctx, kube, service)}
	if f, found := checkNodeLocal(ctx, kube); found {
		findings = append(findings, f)
	}
	return findings, nil
}

func checkAPI(mapper meta.RESTMapper) Finding {
	const name = "MCS API"
	_, err := mapper.RESTMapping(schema.GroupKind{Group: mcs.GroupName, Kind: "ServiceImport"}, "v1alpha1")
	switch {
	case meta.IsNoMatchError(err):
		return failed(name, "ServiceImports are not served as v1alpha1, the version that CoreDNS watches: run `causeway-operator crds --upgrade-mcs`")
	case err != nil:
		return failed(name, "asking the API server for its kinds: %v", err)
	}
	return passed(name, "ServiceImports are served as v1alpha1, the version that CoreDNS watches")
}

// checkServers counts what kube-proxy sends queries to.
func checkServers(ctx context.Context, kube client.Reader, namespace string, service netip.Addr) Finding {
	const name = "servers"
	if !service.IsValid() {
		return failed(name, "%v", errNoService(namespace))
	}
	var list discoveryv1.EndpointSliceList
	if err := kube.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabels{discoveryv1.LabelServiceName: ServiceName}); err != nil {
		return failed(name, "reading the endpoints of %s/%s: %v", namespace, ServiceName, err)
	}
	all, ready := sets.New[string](), sets.New[string]()
	for _, slice := range list.Items {
		if (slice.AddressType == discoveryv1.AddressTypeIPv4) != service.Is4() {
			continue
		}
		for _, e := range slice.Endpoints {
			all.Insert(e.Addresses...)
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				ready.Insert(e.Addresses...)
			}
		}
	}
	if ready.Len() == 0 {
		return failed(name, "0 of %d are ready: see `kubectl --namespace %s describe pods --selector app.kubernetes.io/name=%s` and their logs", all.Len(), namespace, ServiceName)
	}
	return passed(name, "%d of %d are ready behind Service %s/%s at %s", ready.Len(), all.Len(), namespace, ServiceName, service)
}

func checkForwarding(ctx context.Context, kube client.Reader, service netip.Addr) Finding {
	const name = "forwarding"
	dns, err := detect(ctx, kube)
	if err != nil {
		return failed(name, "%v", err)
	}
	own, err := dns.find(service)
	switch {
	case err != nil:
		return failed(name, "%v", err)
	case own == nil:
		return failed(name, "the cluster's DNS does not forward %s: run `causewayctl dns install`", Zone)
	case !service.IsValid():
		return failed(name, "%s forwards %s to a Service that is gone: install that again, or run `causewayctl dns remove`", own.place, Zone)
	case !own.target.IsValid():
		return failed(name, "the rule in %s was edited and does not forward to %s alone: run `causewayctl dns install`", own.place, service)
	case own.target != service:
		return failed(name, "%s forwards %s to %s, but the Service is at %s now: run `causewayctl dns install`", own.place, Zone, own.target, service)
	}
	return passed(name, "%s forwards %s to %s; %s", own.place, Zone, service, dns.loading())
}
