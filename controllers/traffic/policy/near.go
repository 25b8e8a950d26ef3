package policy

import (
	"slices"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// nearOf reads spec.near of a policy in a namespace. The order of the list means nothing, so the result is sorted.
func nearOf(namespace string, near []api.NearService) (out []federation.ServiceName) {
	for _, text := range near {
		service := federation.ServiceName{Namespace: namespace, Name: string(text)}
		if other, name, qualified := strings.Cut(string(text), "/"); qualified {
			service = federation.ServiceName{Namespace: other, Name: name}
		}
		out = append(out, service)
	}
	slices.SortFunc(out, federation.ServiceName.Compare)
	return slices.Compact(out)
}

func nearSpec(p *federation.Policy) (out []api.NearService) {
	for _, service := range p.Near {
		out = append(out, api.NearService(strings.TrimPrefix(service.String(), p.ID.Namespace+"/")))
	}
	return out
}
