package clusterdns

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// stubAnnotation holds the address that we wrote into the stub domains: JSON has no comment for a mark.
const stubAnnotation = "federation.causeway.dev/stub-domain-address"

// stubDomains is kube-dns's ConfigMap, whose key stubDomains is a JSON map from zone to nameservers.
type stubDomains struct{ cm *corev1.ConfigMap }

func (s stubDomains) String() string { return place(s.cm, stubDomainsKey) }

func (s stubDomains) read() (map[string][]string, error) {
	var domains map[string][]string
	if text := s.cm.Data[stubDomainsKey]; strings.TrimSpace(text) != "" {
		if err := json.Unmarshal([]byte(text), &domains); err != nil {
			return nil, fmt.Errorf(`%s is not understood: %w; correct it to the form {"example.org": ["192.0.2.1"]}`, s, err)
		}
	}
	if domains == nil {
		domains = map[string][]string{}
	}
	return domains, nil
}

func (s stubDomains) write(domains map[string][]string) (Change, error) {
	if len(domains) == 0 {
		return edit(s.cm, stubDomainsKey, ""), nil
	}
	text, err := json.Marshal(domains)
	if err != nil {
		return Change{}, fmt.Errorf("encoding %s: %w", s, err)
	}
	return edit(s.cm, stubDomainsKey, string(text)+"\n"), nil
}

// ours returns the address of our stub domain; it is not valid if there is none.
func (s stubDomains) ours(domains map[string][]string, service netip.Addr) netip.Addr {
	if servers := domains[Zone]; len(servers) == 1 {
		if address := nameserver(servers[0]); address == service || address == nameserver(s.cm.Annotations[stubAnnotation]) {
			return address
		}
	}
	return netip.Addr{}
}

func (s stubDomains) find(service netip.Addr) (*entry, error) {
	domains, err := s.read()
	if err != nil {
		return nil, err
	}
	var own *entry
	if address := s.ours(domains, service); address.IsValid() {
		own = &entry{place: s.String(), target: address}
		delete(domains, Zone)
	}
	for _, name := range slices.Sorted(maps.Keys(domains)) {
		if zoneWord.MatchString(name) {
			return nil, fmt.Errorf("%s forwards %q to %q, which is not Causeway's: remove that stub domain, then run `causewayctl dns install`", s, name, domains[name])
		}
	}
	return own, nil
}

func (s stubDomains) forward(service netip.Addr) (Change, error) {
	domains, err := s.read()
	if err != nil {
		return Change{}, err
	}
	domains[Zone] = []string{service.String()}
	change, err := s.write(domains)
	if err != nil {
		return Change{}, err
	}
	metav1.SetMetaDataAnnotation(&change.after.ObjectMeta, stubAnnotation, service.String())
	return change, overwritten(s.cm)
}

func (stubDomains) loading() string { return "kube-dns loads a change within about two minutes" }

// removeStubDomain takes our stub domain out of kube-dns's ConfigMap; nil if it has none.
func removeStubDomain(cm *corev1.ConfigMap, service netip.Addr) (*Change, error) {
	s := stubDomains{cm}
	domains, err := s.read()
	if err != nil && cm.Annotations[stubAnnotation] != "" {
		return nil, err
	}
	if !s.ours(domains, service).IsValid() {
		return nil, nil
	}
	delete(domains, Zone)
	change, err := s.write(domains)
	if err != nil {
		return nil, err
	}
	delete(change.after.Annotations, stubAnnotation)
	return &change, nil
}
