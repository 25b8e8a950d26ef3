package reconcile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func policyValue(p *federation.Policy) explain.AuthoredValue {
	v := explain.AuthoredValue{
		Kind: explain.KindPolicy, Origin: string(p.ID.Origin), Namespace: p.ID.Namespace, Name: p.ID.Name, Order: p.Order, Heir: string(p.Heir),
		Says: strings.Join(p.Words(), "; "), Residency: strings.Join(p.Residency.Words(), "; "),
	}
	if p.Active.IsSet() {
		v.Active, v.Paused, v.Targets = string(p.Active.Cluster), p.Active.Paused, p.ReachWords()
		v.Promotion, v.Halted, v.Unnumbered = p.Active.Promotion, p.Active.Halted, p.Active.Unnumbered
		_, v.KeptFence = p.ID.KeptFence()
	}
	if p.ID == federation.DefaultsOf(p.ID.Origin) {
		v.Kind = explain.KindDefaults
	}
	return v
}

func rulesValue(r federation.ExportRules) explain.AuthoredValue {
	id := federation.ExportRulesOf(r.Author)
	return explain.AuthoredValue{
		Kind: explain.KindExporters, Origin: string(id.Origin), Namespace: id.Namespace, Name: id.Name, Heir: string(r.Heir),
		Says: fmt.Sprintf("who may export in %d namespaces", len(r.Rules)),
	}
}

// Describe lists an estate for a person.
func Describe(e policystore.Estate) (values []explain.AuthoredValue, admitted []string) {
	for i := range e.Policies {
		values = append(values, policyValue(&e.Policies[i]))
	}
	for _, r := range e.ExportRules {
		values = append(values, rulesValue(r))
	}
	for _, a := range e.Admissions {
		admitted = append(admitted, string(a.Cluster))
	}
	slices.Sort(admitted)
	return values, admitted
}
