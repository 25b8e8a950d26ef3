package storegrow

import (
	"context"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/declared"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/federation"
)

// toCommit returns the declarations that grow the store; "" if members are not declared, or are declared so.
func toCommit(ctx context.Context, author Cluster, others [2]Cluster) string {
	var names []federation.ClusterName
	for _, c := range []Cluster{author, others[0], others[1]} {
		f, err := removal.InForce(ctx, c.Kube)
		if err != nil {
			return "" // the checks tell of it
		}
		names = append(names, federation.ClusterName(f.Spec.Cluster.Name))
	}
	return declared.Advice(ctx, author.Kube, names, func(m *api.DeclaredMember) { m.Author, m.Voter = true, true })
}

// recordReference puts the reference into the founder's release, because the federation now outlives that cluster.
func recordReference(ctx context.Context, sites []*site, o Options) error {
	at := slices.IndexFunc(sites, func(s *site) bool { return s.config.Role == builtinstore.Founder })
	if at < 0 {
		return nil
	}
	f, err := removal.InForce(ctx, sites[at].Kube)
	if err != nil {
		return err
	}
	note, err := sites[at].Release.RecordReference(ctx, f)
	if note != "" {
		o.Say("%s: %s", sites[at].name, note)
	}
	return err
}
