package explain

import "github.com/causeway-mesh/causeway/federation"

// OfNamespace leaves out what concerns only the services of other namespaces.
func (s Status) OfNamespace(namespace string) Status {
	s.Services = inNamespace(s.Services, namespace, func(x *Service) string { return x.Service })
	s.IgnoredExports = inNamespace(s.IgnoredExports, namespace, func(x *IgnoredExport) string { return x.Service })
	s.Fences = inNamespace(s.Fences, namespace, func(x *Fence) string { return x.Service })
	s.FailingHTTPRules = inNamespace(s.FailingHTTPRules, namespace, func(x *FailingHTTPRule) string { return x.Service })
	s.FailedDestinations = inNamespace(s.FailedDestinations, namespace, func(x *Destination) string { return x.Service })
	s.Holds = inNamespace(s.Holds, namespace, func(x *Hold) string { return x.Service })
	s.Unheld = inNamespace(s.Unheld, namespace, func(x *Unheld) string { return x.Service })
	s.ResidencyGaps = inNamespace(s.ResidencyGaps, namespace, func(x *ResidencyGap) string { return x.Caller })
	return s
}

// inNamespace never returns nil, so that an empty list stays one in JSON.
func inNamespace[T any](all []T, namespace string, service func(*T) string) []T {
	out := []T{}
	for i := range all {
		if name, err := federation.ParseServiceName(service(&all[i])); err == nil && name.Namespace == namespace {
			out = append(out, all[i])
		}
	}
	return out
}
