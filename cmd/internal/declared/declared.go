// Package declared says what to commit after a command has changed a federation whose members are declared.
// It only reads, and any goroutine may call it.
package declared

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
)

// Advice returns the entries of federation.members for the named clusters after a change. It is empty where no member
// is declared, where the entries say so already, and if the MeshFederation cannot be read.
func Advice(ctx context.Context, kube client.Reader, names []federation.ClusterName, change func(*api.DeclaredMember)) string {
	f, err := removal.InForce(ctx, kube)
	if err != nil || len(f.Spec.Members) == 0 {
		return ""
	}
	status, _ := tokenstore.New(kube, nil, api.SystemNamespace).Status(ctx) // without it, the manifest's revisions count
	var entries []api.DeclaredMember
	for _, name := range names {
		holder := status.Holders[name]
		was := api.DeclaredMember{Name: api.ClusterName(name), Region: api.RegionName(cmp.Or(string(holder.Region), string(name))), Jurisdiction: string(holder.Jurisdiction)}
		at := slices.IndexFunc(f.Spec.Members, func(m api.DeclaredMember) bool { return m.Name == was.Name })
		if at >= 0 {
			was = f.Spec.Members[at]
			was.Revision = max(was.Revision, 1)
		}
		next := was
		if change(&next); next != was || at < 0 {
			next.Revision = max(was.Revision, status.Charter.Roster.Entry(name).Revision) + 1
			entries = append(entries, next)
		}
	}
	if len(entries) == 0 {
		return ""
	}
	text, _ := yaml.Marshal(entries) // strings, numbers and booleans cannot fail
	return "This federation's members are declared. Commit these entries of federation.members:\n" + strings.TrimSpace(string(text))
}
