package rotation

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestRequestsAreCheckedBeforeTheyAreStored(t *testing.T) {
	root, other := must(pki.NewAuthority("root")), must(pki.NewAuthority("other"))
	ca := must(root.Intermediate("intermediate"))
	chain := slices.Concat(ca.CertPEM, root.CertPEM)
	manifest := must(yaml.Marshal(corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, StringData: map[string]string{"tls.crt": string(chain), "tls.key": string(ca.KeyPEM)},
	}))
	for name, c := range map[string]struct {
		Request
		says string
	}{
		"PEM":                {Request{Kind: rotation.Root, CA: slices.Concat(ca.KeyPEM, chain)}, ""},
		"a try-out's file":   {Request{Kind: rotation.Root, CA: append(manifest, "---\nkind: Secret\n"...)}, ""},
		"a bundle":           {Request{Kind: rotation.Root, Bundle: root.CertPEM}, ""},
		"an unknown kind":    {Request{Kind: "all"}, "cannot be rotated"},
		"an empty file":      {Request{Kind: rotation.Root, Bundle: []byte{}}, "does not parse"},
		"another key":        {Request{Kind: rotation.Root, CA: slices.Concat(chain, root.KeyPEM)}, "key of the first certificate"},
		"no root":            {Request{Kind: rotation.Intermediate, CA: slices.Concat(ca.CertPEM, ca.KeyPEM)}, "its root last"},
		"another root":       {Request{Kind: rotation.Root, CA: slices.Concat(ca.CertPEM, other.CertPEM, ca.KeyPEM)}, "not valid under its root"},
		"two roots":          {Request{Kind: rotation.Root, Bundle: slices.Concat(root.CertPEM, other.CertPEM)}, "only the new root"},
		"a CA for a leaf":    {Request{Kind: rotation.Leaf, CA: chain}, "only for a root or"},
		"an oversized file":  {Request{Kind: rotation.Root, CA: make([]byte, MaxFileBytes+1)}, "more than"},
		"an overlong period": {Request{Kind: rotation.Leaf, Grace: MaxGrace + 1}, "--grace"},
	} {
		r, secret, err := c.parse(time.Now())
		switch {
		case c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)):
			t.Errorf("%s: %v, want %q", name, err, c.says)
		case c.says == "" && (err != nil || r.NextCA == "" && r.Roots == "" || c.CA != nil && !bytes.Equal(secret["tls.crt"], chain)):
			t.Errorf("%s: %v, with the rotation %+v", name, err, r)
		}
	}
}

func TestUpdatesReplaceOnlyRootsThatTheSettingsDoNotList(t *testing.T) {
	old, next := must(pki.NewAuthority("old")), must(pki.NewAuthority("next"))
	retired := rotation.KeysOf(rotation.Certificates(old.CertPEM))
	followed := func(domain federation.TrustDomain, origin rotation.Origin) rotation.Followed {
		return rotation.Followed{Domain: domain, Origin: origin, Keys: rotation.Keys{Roots: string(next.CertPEM), RetiredCAs: retired}}
	}
	f := &api.MeshFederation{Spec: api.MeshFederationSpec{TrustDomain: "own", TrustBundles: []api.TrustBundle{{TrustDomain: "listed"}}}}
	s := engine.Settings{Cluster: "self", TrustDomain: "own", Bundles: map[federation.TrustDomain][]byte{"own": old.CertPEM, "listed": old.CertPEM, "founder": old.CertPEM}}
	updates{Followed: map[federation.ClusterName]rotation.Followed{
		"neighbour": followed("own", rotation.Invited), "listed": followed("listed", "token"), "founder": followed("founder", rotation.Invited),
		"admitted": followed("admitted", "token"), "gone": followed("gone", rotation.Invited),
	}}.apply(f, &s)

	mark := func(c federation.ClusterName, root []byte) []byte {
		return slices.Concat(root, identity.Mark(c, retired[0], identity.KeyRetired))
	}
	for domain, want := range map[federation.TrustDomain][]byte{
		"own": mark("neighbour", old.CertPEM), "listed": mark("listed", old.CertPEM), "founder": mark("founder", next.CertPEM), "admitted": nil, "gone": nil,
	} {
		if got := s.Bundles[domain]; !bytes.Equal(got, want) {
			t.Errorf("the bundle of %s is\n%s\nwant\n%s", domain, got, want)
		}
	}
	if want := (engine.RotatedBundle{Token: "token", Bundle: string(mark("admitted", next.CertPEM))}); len(s.Rotated) != 1 || s.Rotated["admitted"] != want {
		t.Errorf("the admitted clusters' bundles are %v, want only %v", s.Rotated, want)
	}
}

func TestOnlyAYoungWaitHasQuickRounds(t *testing.T) {
	now := time.Now()
	young, old := now.Add(-time.Second), now.Add(-eagerFor)
	for name, c := range map[string]struct {
		unsettled time.Time
		Rotation
		want time.Duration
	}{
		"nothing under way":           {time.Time{}, Rotation{Phase: rotation.Done, Since: young}, 0},
		"new updates":                 {young, Rotation{}, whileRotating},
		"updates that take no effect": {old, Rotation{}, 0},
		"a new phase":                 {time.Time{}, Rotation{Phase: rotation.Activate, Since: young}, whileRotating},
		"a phase that waits for long": {time.Time{}, Rotation{Phase: rotation.Activate, Since: old}, 0},
	} {
		r := round{Controller: &Controller{now: func() time.Time { return now }, unsettled: c.unsettled}, rotation: &c.Rotation}
		if got := r.pause(); got != c.want {
			t.Errorf("%s: a pause of %s, want %s", name, got, c.want)
		}
	}
}
