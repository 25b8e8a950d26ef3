package storegrow

import (
	"errors"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
)

// threeSites have their members installed, so that no check asks an API server.
func threeSites() (sites []*site) {
	for _, name := range []string{"a", "b", "c"} {
		s := &site{Cluster: Cluster{Context: name}, name: federation.ClusterName(name), values: release.Values{}}
		s.config.Role, s.status.CA = builtinstore.Joiner, "ours"
		s.values.Set("cluster.region", "region-"+name)
		sites = append(sites, s)
	}
	sites[0].config.Role = builtinstore.Founder
	return sites
}

func TestWhatCannotGrowIsRefusedWithItsRemedy(t *testing.T) {
	sameRegion := func(s []*site, _ *Options) { s[2].values.Set("cluster.region", "region-b") }
	for _, c := range []struct {
		want   string
		change func([]*site, *Options)
	}{
		{"", func([]*site, *Options) {}},
		{"b and c are both in region region-b", sameRegion},
		{"", func(s []*site, o *Options) { sameRegion(s, o); o.Force = true }},
		{"name three different clusters", func(s []*site, o *Options) { s[1], o.Force = s[0], true }},
		{"", func(s []*site, _ *Options) { s[0].config.Role = builtinstore.Joiner }},
		{"name a member of the same federation", func(s []*site, _ *Options) { s[1].status.CA = "another" }},
		{"only dials out", func(s []*site, _ *Options) { s[2].values.Set("gateway.expose.type", "Outbound") }},
		{"store remove-member d --context a", func(s []*site, _ *Options) { s[0].status.Members = []builtinstore.Member{{Cluster: "d"}} }},
		{`names the context "x": want a, b or c`, func(_ []*site, o *Options) { o.StorageClasses = map[string]string{"x": "fast"} }},
		{"whose class cannot change", func(_ []*site, o *Options) { o.StorageClasses = map[string]string{"b": "fast"} }},
	} {
		sites, o := threeSites(), Options{}
		c.change(sites, &o)
		err := errors.Join(check(t.Context(), sites, o)...)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
