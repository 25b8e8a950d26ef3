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
	// Problem and Remedy are the two parts of Message, if there is one remedy.
	Problem, Remedy string
	// Err is why the answer is not known: the configuration could not be read, or is not understood.
	Err error
}

func passed(name, format string, args ...any) Finding {
	return Finding{Name: name, OK: true, Message: fmt.Sprintf(format, args...)}
}

func failed(name, format string, args ...any) Finding {
	return Finding{Name: name, Message: fmt.Sprintf(format, args...)}
}

func unknown(name string, err error) Finding {
	return Finding{Name: name, Message: err.Error(), Err: err}
}

func (f Finding) remedy(format string, args ...any) Finding {
	f.Problem, f.Remedy = f.Message, fmt.Sprintf(format, args...)
	f.Message += ": " + f.Remedy
	return f
}

// CheckProvider says whether PlanInstall knows the cluster's kind of DNS. Causeway need not be installed.
func CheckProvider(ctx context.Context, kube client.Reader) Finding {
	const name = "provider"
	if _, err := detect(ctx, kube); err != nil {
		return unknown(name, err)
	}
	return passed(name, "`causewayctl dns install` knows this cluster's kind of DNS")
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
		return failed(name, "ServiceImports are not served as v1alpha1, the version that CoreDNS watches").remedy("run `causeway-operator crds --upgrade-mcs`")
	case err != nil:
		return unknown(name, fmt.Errorf("asking the API server for its kinds: %w", err))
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
		return unknown(name, fmt.Errorf("reading the endpoints of %s/%s: %w", namespace, ServiceName, err))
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
		return failed(name, "0 of %d are ready", all.Len()).remedy("see `kubectl --namespace %s describe pods --selector app.kubernetes.io/name=%s` and their logs", namespace, ServiceName)
	}
	return passed(name, "%d of %d are ready behind Service %s/%s at %s", ready.Len(), all.Len(), namespace, ServiceName, service)
}

func checkForwarding(ctx context.Context, kube client.Reader, service netip.Addr) Finding {
	const name = "forwarding"
	dns, err := detect(ctx, kube)
	if err != nil {
		return unknown(name, err)
	}
	own, err := dns.find(service)
	switch {
	case err != nil:
		return unknown(name, err)
	case own == nil:
		return failed(name, "the cluster's DNS does not forward %s", Zone).remedy("run `causewayctl dns install`")
	case !service.IsValid():
		return failed(name, "%s forwards %s to a Service that is gone", own.place, Zone).remedy("install that again, or run `causewayctl dns remove`")
	case !own.target.IsValid():
		return failed(name, "the rule in %s was edited and does not forward to %s alone", own.place, service).remedy("run `causewayctl dns install`")
	case own.target != service:
		return failed(name, "%s forwards %s to %s, but the Service is at %s now", own.place, Zone, own.target, service).remedy("run `causewayctl dns install`")
	case own.overUDP:
		return passed(name, "%s forwards %s to %s; %s", own.place, Zone, service, own.udpNote())
	}
	return passed(name, "%s forwards %s to %s; %s", own.place, Zone, service, dns.loading())
}
