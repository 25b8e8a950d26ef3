package declared_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/declared"
	"github.com/causeway-mesh/causeway/federation"
)

func TestAdviceHasTheChangedEntriesWithTheirNextRevision(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := errors.Join(api.AddToScheme(scheme), corev1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	type members = []api.DeclaredMember
	for name, c := range map[string]struct{ have, want members }{
		"nothing is declared": {},
		"it says so already":  {have: members{{Name: "b", Region: "eu", Author: true}}},
		"a change":            {members{{Name: "b", Region: "eu", Revision: 4, Voter: true}}, members{{Name: "b", Region: "eu", Revision: 5, Voter: true, Author: true}}},
		"no revision":         {members{{Name: "b", Region: "eu"}}, members{{Name: "b", Region: "eu", Revision: 2, Author: true}}},
		"no entry":            {members{{Name: "a", Region: "us"}}, members{{Name: "b", Region: "b", Revision: 1, Author: true}}},
	} {
		f := &api.MeshFederation{}
		f.Name, f.Finalizers, f.Spec.Members = "prod", []string{api.Finalizer}, c.have
		kube := fake.NewClientBuilder().WithScheme(scheme).WithObjects(f).Build()
		advice := declared.Advice(t.Context(), kube, []federation.ClusterName{"b"}, func(m *api.DeclaredMember) { m.Author = true })
		_, entries, _ := strings.Cut(advice, "\n")
		var got members
		if err := yaml.UnmarshalStrict([]byte(entries), &got); err != nil || !slices.Equal(got, c.want) || c.want == nil && advice != "" {
			t.Errorf("%s: %q, %v", name, advice, err)
		}
	}
}
