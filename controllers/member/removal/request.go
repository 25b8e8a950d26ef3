package removal

import (
	"context"
	"fmt"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// ErrNoFederation says that no MeshFederation is in force in a cluster.
var ErrNoFederation = inforce.ErrNone

// InForce returns the cluster's MeshFederation, or ErrNoFederation.
func InForce(ctx context.Context, c client.Reader) (*api.MeshFederation, error) {
	return inforce.Find(ctx, c)
}

// InForceAmong returns the one of a cluster's MeshFederations that is in force or will be, or nil if there is none.
func InForceAmong(items []api.MeshFederation) *api.MeshFederation { return inforce.Among(items) }

// Request asks the operator of f's cluster to remove another. drop says which of an author's values end with it; see ParseDrop.
func Request(ctx context.Context, c client.Writer, f *api.MeshFederation, cluster federation.ClusterName, reason string, drop []string) error {
	return annotate(ctx, c, f, func(all map[string]string) {
		all[api.AnnotationRemovePrefix+string(cluster)] = reason
		if all[api.AnnotationDropPrefix+string(cluster)] = strings.Join(drop, ","); len(drop) == 0 {
			delete(all, api.AnnotationDropPrefix+string(cluster))
		}
	})
}

// ParseDrop reads a list of api.DropPolicies and api.DropAdmissions.
func ParseDrop(words []string) (drop engine.Drop, err error) {
	for _, word := range words {
		switch strings.TrimSpace(word) {
		case api.DropPolicies:
			drop.Policies = true
		case api.DropAdmissions:
			drop.Admissions = true
		case "":
		default:
			return drop, fmt.Errorf("%.40q cannot be dropped: want %s, %s or both", word, api.DropPolicies, api.DropAdmissions)
		}
	}
	return drop, nil
}

func dropOf(f *api.MeshFederation, cluster federation.ClusterName) (engine.Drop, error) {
	return ParseDrop(strings.Split(f.Annotations[api.AnnotationDropPrefix+string(cluster)], ","))
}

func annotate(ctx context.Context, c client.Writer, f *api.MeshFederation, change func(map[string]string)) error {
	after := f.DeepCopy()
	if after.Annotations == nil {
		after.Annotations = map[string]string{}
	}
	change(after.Annotations)
	if len(after.Annotations) == 0 {
		// The patch for an empty map would also delete the annotations that were added since f was read.
		return c.Patch(ctx, after, client.MergeFromWithOptions(f, client.MergeFromWithOptimisticLock{}))
	}
	return c.Patch(ctx, after, client.MergeFrom(f))
}

// requests are the reasons by cluster.
func requests(f *api.MeshFederation) map[federation.ClusterName]string {
	out := map[federation.ClusterName]string{}
	for key, reason := range f.Annotations {
		if name, ok := strings.CutPrefix(key, api.AnnotationRemovePrefix); ok {
			out[federation.ClusterName(name)] = reason
		}
	}
	return out
}
