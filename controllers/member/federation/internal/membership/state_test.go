package membership

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/founding"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

const ownDomain = "a.prod.causeway.internal"

// input is all that the decision reads in cluster a of federation prod.
type input struct {
	api.MeshFederation
	origin
}

func (in *input) letter() string {
	return map[State]string{MemberByTrust: "t", Founder: "F", Newcomer: "n", SecondFounder: "2"}[decide(factsOf(&in.MeshFederation, in.origin))]
}

// class is a set of values of one input that must all lead to the same decision.
type class struct {
	name     string
	variants []func(*input)
}

func is(name string, variants ...func(*input)) class { return class{name, variants} }

func unset(*input) {}

// product returns every combination of one class from each axis. The last axis changes fastest.
func product(axes ...[]class) (all []class) {
	if len(axes) == 0 {
		return []class{is("", unset)}
	}
	for _, a := range axes[0] {
		for _, b := range product(axes[1:]...) {
			both := is(fmt.Sprintf("%-13s%s", a.name, b.name))
			for _, first := range a.variants {
				for _, second := range b.variants {
					both.variants = append(both.variants, func(in *input) { first(in); second(in) })
				}
			}
			all = append(all, both)
		}
	}
	return all
}

func memberClasses() []class {
	builtIn := func(in *input) { in.store.Role = "Founder" }
	external := func(in *input) { in.Spec.PolicyStore.Endpoints = []api.StoreEndpoint{"https://etcd"} }
	with := func(store func(*input), m api.DeclaredMember) func(*input) {
		return func(in *input) { store(in); in.Spec.Members = []api.DeclaredMember{m} }
	}
	author := api.DeclaredMember{Name: "a", Author: true}
	return []class{
		is("-", unset, builtIn, external),
		is("may-found", with(builtIn, author), with(external, author)),
		is("may-not", with(unset, author), with(builtIn, api.DeclaredMember{Name: "a"}), with(builtIn, api.DeclaredMember{Name: "b", Author: true}),
			with(builtIn, api.DeclaredMember{Name: "a", Author: true, Replace: true}), with(builtIn, api.DeclaredMember{Name: "a", Author: true, Removed: true})),
	}
}

func trustClasses() []class {
	trusts := func(domain string, authors ...api.ClusterName) func(*input) {
		return func(in *input) {
			in.Spec.TrustBundles, in.Spec.Authority = []api.TrustBundle{{TrustDomain: domain}}, &api.Authority{Authors: authors}
		}
	}
	seed := func(bundle string) func(*input) {
		return func(in *input) { in.Spec.Seeds = []api.Seed{{Bundle: bundle}} }
	}
	return []class{
		is("founder", unset, seed(""), trusts(ownDomain), trusts("other", "b", "a")),
		is("member", func(in *input) { in.Spec.TrustDomain = "shared" }, seed("roots"), trusts("other"), trusts(ownDomain, "b")),
	}
}

func rows(t *testing.T) []class {
	own, other := string(identitytest.NewCA(t, ownDomain).Bundle()), string(identitytest.NewCA(t, ownDomain).Bundle())
	reference := func(cluster api.ClusterName, roots string) func(*input) {
		return func(in *input) {
			in.Spec.Reference = &api.FederationReference{Authors: []api.ReferencedAuthor{{Cluster: cluster, Roots: roots}}}
		}
	}
	record := func(joined bool) func(*input) {
		r := &founding.Record{Cluster: "a", Roots: rootKeys(own), Joined: joined}
		return func(in *input) { in.record = r }
	}
	return product(
		[]class{is("-", unset), is("join", func(in *input) { in.Spec.Join = &api.Join{} })},
		memberClasses(), trustClasses(),
		[]class{is("-", unset), is("own", reference("a", own)), is("foreign", reference("a", other), reference("b", own))},
		[]class{is("-", unset), is("alone", record(false)), is("joined", record(true))},
	)
}

func columns() []class {
	either := func(set func(*input)) []class { return []class{is("", unset), is("", set)} }
	annotate := func(value string) func(*input) {
		return func(in *input) { in.Annotations = map[string]string{api.AnnotationFound: value} }
	}
	return product(
		either(func(in *input) { in.admitted = true }),
		either(func(in *input) { in.restored = true }),
		either(func(in *input) { in.returns = true }),
		either(func(in *input) { in.Status.Conditions = []metav1.Condition{{Type: api.ConditionJoined}} }),
		either(func(in *input) { in.Status.MemberCount = 1 }),
		[]class{is("", unset, annotate("true")), is("", annotate("uid"))},
	)
}

// decision returns the one letter on which all variants of a cell agree.
func decision(t *testing.T, row, column class) (letter string) {
	for _, first := range row.variants {
		for _, second := range column.variants {
			var in input
			in.UID, in.Spec.Federation, in.Spec.Cluster.Name, in.Spec.TrustDomain = "uid", "prod", "a", ownDomain
			first(&in)
			second(&in)
			got := in.letter()
			if letter != "" && got != letter {
				t.Fatalf("%s: %s for %+v, and %s for an equivalent input", row.name, got, in, letter)
			}
			letter = got
		}
	}
	return letter
}

// A wrong cell can found a second federation, so no flag rewrites the table.
func TestEveryInputHasItsPinnedState(t *testing.T) {
	pinned, err := os.ReadFile("testdata/states.txt")
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	cells := columns()
	for _, row := range rows(t) {
		got.WriteString(row.name)
		for _, column := range cells {
			got.WriteString(decision(t, row, column))
		}
		got.WriteString("\n")
	}
	_, want, _ := strings.Cut(string(pinned), "\n\n")
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Error(diff)
	}
}
