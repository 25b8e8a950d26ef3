package check

import (
	"errors"
	"slices"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// relayed has "a" and "b" reach each other only through "c".
func relayed() *Facts {
	f := healthy(2)
	f.linkToBDown("Silent")
	status := &f.Status.Value
	status.Members[1].Via, status.Members[1].Cause, status.Members[2].Transit = []string{"c"}, "reached via c; silent", true
	f.leg("a", "b").State, f.leg("b", "a").State = "Down", "Down"
	b := &status.Services[0].Candidates[0]
	b.LastResort, b.Reason, b.Via = true, "Relayed", "c"
	f.Gateways.Value[0].Paths.Value = []Path{{Cluster: "b", Address: "b:1", State: "Down"}, {Cluster: "b", Address: "b:1", Via: "c", State: "Up"}}
	return f
}

func wantOK(t *testing.T, r Report, message string) {
	t.Helper()
	if !slices.ContainsFunc(r.Results(OK), func(r Result) bool { return r.Message == message }) {
		t.Errorf("no %q in %+v", message, r.Results(OK))
	}
}

func TestACutLinkIsReportedWithItsRelay(t *testing.T) {
	r := Judge(relayed())
	want := []string{"skipped clock-skew", "warning link: a -> b: LinkDown: reached via c*go via c*Allow TCP", "failed link: b -> a: down"}
	if got := findings(t, r); !slices.EqualFunc(got, want, matches) {
		t.Errorf("got %q, want %q", got, want)
	}
	wantOK(t, r, "port 80 goes to b via c (100%)")
}

func TestARelayBetweenClustersThatOnlyDialOutIsNoFinding(t *testing.T) {
	f := relayed()
	for i := range 2 {
		f.Status.Value.Members[i].Gateways = []string{"gw.outbound-only.invalid.:15443"}
	}
	r := Judge(f)
	if got := findings(t, r); len(got) > 0 {
		t.Errorf("%q", got)
	}
	wantOK(t, r, "a -> b: both only dial out; reached via c")
}

// spokes has "a" and "b" only dial out, and no cluster relay.
func spokes() *Facts {
	const address = "gw.outbound-only.invalid.:15443"
	f := relayed()
	status := &f.Status.Value
	status.Members[0].Gateways, status.Members[1].Gateways = []string{address}, []string{address}
	status.Members[1].Via, status.Members[2].Transit, status.Services[0].Candidates[0].Via = nil, false, ""
	f.Federation().Spec.Gateway.Addresses = []api.GatewayAddress{{Address: address}}
	f.Gateways.Value[0].Paths.Value = []Path{{Cluster: "b", Address: address, State: "Down"}, {Cluster: "c", Address: "c:1", State: "Up"}}
	status.Services[0].Candidates[0].Share, f.Service = 1, nil
	return f
}

func TestTheMissingLinkBetweenSpokesIsAFindingOnlyIfCallsNeedIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   []string
	}{
		"nothing is imported from it": {func(f *Facts) { f.Status.Value.Services = nil }, nil},
		"calls go there":              {func(*Facts) {}, []string{"warning link: a -> b: both only dial out*shop/checkout*gateway.transit"}},
		"it is lost": {func(f *Facts) {
			f.Status.Value.Services, f.Status.Value.Members[1].Verdict = nil, "ClusterDown"
		}, []string{"failed link: a -> b: ClusterDown"}},
	} {
		f := spokes()
		c.change(f)
		if got := findings(t, Judge(f)); !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	f := spokes()
	f.Status.Err = errors.New("forbidden")
	wantOK(t, Judge(f), "a -> b: both only dial out, so they have no direct link")
}
