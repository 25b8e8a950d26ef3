package federation

import (
	"fmt"
	"slices"
	"strings"
)

// MaxExcepted bounds a ServiceSet.
const MaxExcepted = 64

// ServiceSet names services, sorted and separated by commas. It is text, so that values which hold one stay comparable.
type ServiceSet string

// ParseServiceSet reads services that are written as "namespace/name".
func ParseServiceSet(names []string) (ServiceSet, error) {
	if len(names) > MaxExcepted {
		return "", fmt.Errorf("%d services are excepted, and at most %d may be: move the other services one by one", len(names), MaxExcepted)
	}
	for _, name := range names {
		if _, err := ParseServiceName(name); err != nil || strings.Contains(name, ",") {
			return "", fmt.Errorf("the exception %.130q is no service: write namespace/name", name)
		}
	}
	return ServiceSet(strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ",")), nil
}

// Names returns the services in the set, each as "namespace/name".
func (s ServiceSet) Names() []string {
	if s == "" {
		return nil
	}
	return strings.Split(string(s), ",")
}

// Has says whether the set names a service.
func (s ServiceSet) Has(service ServiceName) bool {
	if s == "" {
		return false
	}
	for text := range strings.SplitSeq(string(s), ",") {
		if namespace, name, _ := strings.Cut(text, "/"); namespace == service.Namespace && name == service.Name {
			return true
		}
	}
	return false
}
