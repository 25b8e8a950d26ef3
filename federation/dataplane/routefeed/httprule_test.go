package routefeed

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func withHTTPRules(sequence uint64, rules []httprule.Rule) table.Table {
	t := wireTable()
	route := t.Routes[checkout]
	t.Version.Sequence, route.HTTPRules = sequence, rules
	t.Routes[checkout] = route
	return t
}

// rulesWithEveryField returns new values on each call.
func rulesWithEveryField() []httprule.Rule {
	exact, regexp := httprule.Text{Type: httprule.Exact, Value: "a"}, httprule.Text{Type: httprule.Regexp, Value: "b+"}
	path := httprule.PathChange{Type: httprule.ReplacePrefix, Value: "/v2"}
	return []httprule.Rule{{
		Name: "HTTPRoute/checkout/reads", Timeout: time.Minute, BackendTimeout: time.Second,
		Match: httprule.Match{
			Path: httprule.Text{Type: httprule.Prefix, Value: "/v1"}, Method: "GET",
			Headers: []httprule.NamedText{{Name: "h", Text: exact}}, Query: []httprule.NamedText{{Name: "q", Text: regexp}},
		},
		Filters: httprule.Filters{
			RequestHeaders: httprule.HeaderChanges{Remove: []string{"r"}, Set: httprule.Fields{{Name: "s", Value: "1"}}, Add: httprule.Fields{{Name: "a", Value: "2"}}},
			Rewrite:        httprule.Rewrite{Host: "inner", Path: path},
			Mirrors:        []httprule.Mirror{{Port: checkout, Numerator: 1, Denominator: 3}},
		},
		Backends: []httprule.Backend{
			{Port: checkout, Weight: 9, Filters: httprule.Filters{ResponseHeaders: httprule.HeaderChanges{Remove: []string{"server"}}}},
			{Weight: 1, Invalid: "it names no port", Port: federation.ServicePort{Service: checkout.Service}},
			{Port: checkout, Filters: httprule.Filters{Redirect: &httprule.Redirect{Status: 308, Scheme: "https", Host: "outer", Port: 8443, Path: path}}},
		},
	}, {
		Name: "GRPCRoute/checkout/0", Invalid: "its filter is not supported", Match: httprule.Match{GRPCService: exact, GRPCMethod: regexp},
	}}
}

func TestWireHTTPRulesKeepTheirMeaning(t *testing.T) {
	want := withHTTPRules(8, rulesWithEveryField())
	var stored pb.OperatorMessage
	fixture(t, "operator-full-with-http-rules", full(want), &stored)
	got, err := (&Client{}).next(nil, &stored)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestAChangeOfOnlyRulesTravelsInADeltaAndIsKept(t *testing.T) {
	held, reweighted := wireTable(), rulesWithEveryField()
	reweighted[0].Backends[0].Weight++
	for _, rules := range [][]httprule.Rule{rulesWithEveryField(), reweighted, {{}}, nil} {
		want := withHTTPRules(held.Version.Sequence+1, rules)
		got, err := apply(held, diff(held, want))
		if err != nil {
			t.Fatal(err)
		}
		data, err := Encode(got)
		if err != nil {
			t.Fatal(err)
		}
		held, err = Decode(data)
		if d := cmp.Diff(want, held); err != nil || d != "" {
			t.Fatalf("%v\n%s", err, d)
		}
	}
}

func TestAMatchOrFilterOfALaterVersionIsNotIgnored(t *testing.T) {
	for name, part := range map[string]func(*pb.HTTPRule) proto.Message{
		"match":            func(r *pb.HTTPRule) proto.Message { return r.GetMatch() },
		"filter":           func(r *pb.HTTPRule) proto.Message { return r.GetFilters() },
		"backend's filter": func(r *pb.HTTPRule) proto.Message { return r.GetBackends()[0].GetFilters() },
	} {
		sent := httpRuleToPB(rulesWithEveryField()[0])
		part(sent).ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1))
		if got := httpRuleFromPB(sent); !strings.Contains(got.Invalid+got.Backends[0].Invalid, "upgrade it") {
			t.Errorf("an unknown %s: %+v", name, got)
		}
	}
}
