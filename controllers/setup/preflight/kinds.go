package preflight

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/client-go/kubernetes"
)

// Absent are the kinds that the controllers need and an API server does not serve, as "resource.group".
type Absent struct {
	// Missing have no CRD.
	Missing []string
	// Outdated have a CRD of the MCS API that serves only an older version.
	Outdated []string
}

// AbsentKinds is the part of Check that does not depend on who asks.
func AbsentKinds(ctx context.Context, client kubernetes.Interface) (Absent, error) {
	var absent Absent
	known := map[string][]string{} // resources by group version
	for _, k := range kinds("") {
		served, err := resources(ctx, client, known, k)
		if err != nil {
			return Absent{}, fmt.Errorf("asking the API server for its kinds: %w", err)
		}
		if slices.Contains(served, k.resource) {
			continue
		}
		switch isOld, err := outdated(ctx, client, known, k); {
		case err != nil:
			return Absent{}, fmt.Errorf("asking the API server for its kinds: %w", err)
		case isOld:
			absent.Outdated = append(absent.Outdated, k.name())
		default:
			absent.Missing = append(absent.Missing, k.name())
		}
	}
	return absent, nil
}
