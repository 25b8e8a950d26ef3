package federation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// exportRulesEngine is an Engine that publishes export rules, as *engine.Engine does.
type exportRulesEngine interface {
	SetExportRules(context.Context, []federation.ExportRule) error
}

var _ exportRulesEngine = (*engine.Engine)(nil)

// syncExporters brings spec.exporters and the policy store together, and writes ExportersAccepted. The list is
// published as a whole or not at all, so a refused one leaves the last good one in force.
func syncExporters(ctx context.Context, e exportRulesEngine, f *api.MeshFederation, view *reconcile.View) {
	want := exportRules(f.Spec.Exporters)
	if by := view.Revoked[federation.ExportRulesOf(view.Self)]; by != "" {
		if len(want) > 0 || e.SetExportRules(ctx, nil) != nil {
			supersededFinding(by, "spec.exporters").Write(f, api.ConditionExportersAccepted)
		}
		return
	}
	if len(want) == 0 && (len(view.OwnExportRules) == 0 || view.NameConflict != "") {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionExportersAccepted)
		return
	}
	found := publishExporters(ctx, e, view, want)
	if !found.OK && !view.NoAuthor && len(view.OwnExportRules) > 0 {
		found.Message += "; the list that was published last stays in force"
	}
	found.Write(f, api.ConditionExportersAccepted)
}

// exportRules converts spec.exporters. It sorts, so that another order is no change.
func exportRules(spec []api.NamespaceExporters) (rules []federation.ExportRule) {
	for _, entry := range spec {
		rule := federation.ExportRule{Namespace: entry.Namespace}
		for _, c := range entry.Clusters {
			rule.Clusters = append(rule.Clusters, federation.ClusterName(c))
		}
		slices.Sort(rule.Clusters)
		rules = append(rules, rule)
	}
	slices.SortFunc(rules, func(a, b federation.ExportRule) int { return cmp.Compare(a.Namespace, b.Namespace) })
	return rules
}

func publishExporters(ctx context.Context, e exportRulesEngine, view *reconcile.View, want []federation.ExportRule) finding.Finding {
	switch unknown := unknownExporter(view, want); {
	case view.Self == "" || !view.StoreSynced || view.NameConflict != "":
		return finding.Pending("waits for the policy store")
	case view.NoAuthor && len(want) > 0 && slices.ContainsFunc(view.ExportRules, func(r federation.ExportRules) bool {
		return slices.EqualFunc(r.Rules, want, federation.ExportRule.Equal)
	}):
		return finding.True(api.ReasonCopy, "they equal an author's, which are in force")
	case view.NoAuthor && len(want) > 0:
		return finding.False(api.ReasonForbidden, "this cluster is not an author of the federation: set spec.exporters in a cluster that is")
	case unknown != "":
		return finding.False(api.ReasonUnknownCluster, unknown)
	case slices.EqualFunc(view.OwnExportRules, want, federation.ExportRule.Equal):
		return exportersInForce(view, want)
	}
	switch err := e.SetExportRules(ctx, want); {
	case err == nil:
		return finding.Pending("published; waits for the policy store to show it")
	case len(want) == 0:
		return finding.False(api.ReasonNotWithdrawn, "withdrawing spec.exporters failed and is retried: "+err.Error())
	case errors.Is(err, policystore.ErrForbidden):
		return finding.False(api.ReasonForbidden, "the policy store does not let this cluster write policies: "+err.Error())
	case errors.Is(err, policystore.ErrInvalid), errors.Is(err, policystore.ErrTooLarge):
		return finding.False(api.ReasonInvalidSpec, "spec.exporters: "+err.Error())
	default:
		return finding.False(api.ReasonStoreUnreachable, "writing to the policy store failed and is retried: "+err.Error())
	}
}

// unknownExporter describes the first cluster in want that the federation does not know; it is empty if there
// is none. A name that is published already counts as known: a cluster that has left blocks no other change.
func unknownExporter(view *reconcile.View, want []federation.ExportRule) string {
	known := map[federation.ClusterName]bool{}
	var members []string
	for _, m := range view.Members {
		known[m.Name], members = true, append(members, string(m.Name))
	}
	for name := range view.Locations {
		known[name] = true
	}
	for _, rule := range view.OwnExportRules {
		for _, name := range rule.Clusters {
			known[name] = true
		}
	}
	for _, rule := range want {
		for _, name := range rule.Clusters {
			if !known[name] {
				return fmt.Sprintf("spec.exporters names the cluster %q for namespace %q, and the federation has none of that name: its members are %s",
					name, rule.Namespace, strings.Join(members, ", "))
			}
		}
	}
	return ""
}

// exportersInForce says where the rules hold, and whether another author narrows them.
func exportersInForce(view *reconcile.View, rules []federation.ExportRule) finding.Finding {
	found := finding.True(api.ReasonAccepted, "published for every member that has this cluster as an author")
	for _, rule := range rules {
		for _, name := range rule.Clusters {
			if refusal, refused := federation.RefuseExport(view.ExportRules, name, rule.Namespace); refused {
				found.Message += "; the lists of all authors apply, so " + refusal.String()
				return found
			}
		}
	}
	return found
}
