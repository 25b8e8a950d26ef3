package routefeed

import (
	"cmp"
	"math"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

// convertAll returns nil for an empty list.
func convertAll[From, To any](in []From, convert func(From) To) (out []To) {
	for _, v := range in {
		out = append(out, convert(v))
	}
	return out
}

func httpRuleToPB(r httprule.Rule) *pb.HTTPRule {
	m := &r.Match
	return &pb.HTTPRule{
		Name: r.Name, Invalid: r.Invalid, Filters: filtersToPB(r.Filters), Backends: convertAll(r.Backends, backendToPB),
		TimeoutUs: micros(r.Timeout), BackendTimeoutUs: micros(r.BackendTimeout),
		Match: &pb.HTTPMatch{
			Path: textToPB(m.Path), Method: m.Method, GrpcService: textToPB(m.GRPCService), GrpcMethod: textToPB(m.GRPCMethod),
			Headers: convertAll(m.Headers, namedTextToPB), Query: convertAll(m.Query, namedTextToPB),
		},
	}
}

// httpRuleFromPB marks what it cannot read as invalid: an error would cost the gateway its whole table.
func httpRuleFromPB(in *pb.HTTPRule) httprule.Rule {
	m := in.GetMatch()
	filters, invalid := filtersFromPB(in.GetFilters())
	if len(m.ProtoReflect().GetUnknown()) > 0 {
		invalid = "this gateway does not know one of the rule's matches: upgrade it"
	}
	return httprule.Rule{
		Name: in.GetName(), Invalid: cmp.Or(in.GetInvalid(), invalid), Filters: filters, Backends: convertAll(in.GetBackends(), backendFromPB),
		Timeout: fromMicros(in.GetTimeoutUs()), BackendTimeout: fromMicros(in.GetBackendTimeoutUs()),
		Match: httprule.Match{
			Path: textFromPB(m.GetPath()), Method: m.GetMethod(), GRPCService: textFromPB(m.GetGrpcService()), GRPCMethod: textFromPB(m.GetGrpcMethod()),
			Headers: convertAll(m.GetHeaders(), namedTextFromPB), Query: convertAll(m.GetQuery(), namedTextFromPB),
		},
	}
}

func textToPB(t httprule.Text) *pb.TextMatch {
	if t == (httprule.Text{}) {
		return nil
	}
	return namedTextToPB(httprule.NamedText{Text: t})
}

func textFromPB(in *pb.TextMatch) httprule.Text {
	return httprule.Text{Type: httprule.MatchType(in.GetType()), Value: in.GetValue()}
}

func namedTextToPB(t httprule.NamedText) *pb.TextMatch {
	return &pb.TextMatch{Name: t.Name, Type: string(t.Type), Value: t.Value}
}

func namedTextFromPB(in *pb.TextMatch) httprule.NamedText {
	return httprule.NamedText{Name: in.GetName(), Text: textFromPB(in)}
}

func backendToPB(b httprule.Backend) *pb.HTTPBackend {
	return &pb.HTTPBackend{Port: portToPB(b.Port), Weight: b.Weight, Invalid: b.Invalid, Filters: filtersToPB(b.Filters)}
}

func backendFromPB(in *pb.HTTPBackend) httprule.Backend {
	filters, invalid := filtersFromPB(in.GetFilters())
	port, err := portFromPB(in.GetPort())
	if err != nil {
		port.Service = federation.ServiceName{Namespace: in.GetPort().GetNamespace(), Name: in.GetPort().GetName()}
		invalid = err.Error()
	}
	return httprule.Backend{Port: port, Weight: in.GetWeight(), Invalid: cmp.Or(in.GetInvalid(), invalid), Filters: filters}
}

func filtersToPB(f httprule.Filters) *pb.HTTPFilters {
	out := &pb.HTTPFilters{RequestHeaders: headerChangesToPB(f.RequestHeaders), ResponseHeaders: headerChangesToPB(f.ResponseHeaders)}
	if r := f.Redirect; r != nil {
		out.Redirect = &pb.HTTPRedirect{
			Status: uint32(r.Status), Scheme: r.Scheme, Port: uint32(r.Port), //nolint:gosec // validated: 301 to 308
			Url: rewriteToPB(httprule.Rewrite{Host: r.Host, Path: r.Path}),
		}
	}
	out.Rewrite = rewriteToPB(f.Rewrite)
	for _, m := range f.Mirrors {
		out.Mirrors = append(out.Mirrors, &pb.HTTPMirror{Port: portToPB(m.Port), Numerator: m.Numerator, Denominator: m.Denominator})
	}
	return out
}

// filtersFromPB also says why the filters cannot be applied, if so.
func filtersFromPB(in *pb.HTTPFilters) (out httprule.Filters, invalid string) {
	out = httprule.Filters{
		RequestHeaders: headerChangesFromPB(in.GetRequestHeaders()), ResponseHeaders: headerChangesFromPB(in.GetResponseHeaders()),
		Rewrite: rewriteFromPB(in.GetRewrite()),
	}
	if r := in.GetRedirect(); r != nil {
		url := rewriteFromPB(r.GetUrl())
		out.Redirect = &httprule.Redirect{Status: int(r.GetStatus()), Scheme: r.GetScheme(), Host: url.Host, Path: url.Path}
		if port := r.GetPort(); port <= math.MaxUint16 {
			out.Redirect.Port = uint16(port)
		} else {
			invalid = "the port of a redirect is out of range"
		}
	}
	for _, m := range in.GetMirrors() {
		if port, err := portFromPB(m.GetPort()); err == nil {
			out.Mirrors = append(out.Mirrors, httprule.Mirror{Port: port, Numerator: m.GetNumerator(), Denominator: m.GetDenominator()})
		}
	}
	if len(in.ProtoReflect().GetUnknown()) > 0 {
		invalid = "this gateway does not know one of the filters: upgrade it"
	}
	return out, invalid
}

func rewriteToPB(r httprule.Rewrite) *pb.URLChange {
	if r == (httprule.Rewrite{}) {
		return nil
	}
	return &pb.URLChange{Host: r.Host, PathType: string(r.Path.Type), Path: r.Path.Value}
}

func rewriteFromPB(in *pb.URLChange) httprule.Rewrite {
	return httprule.Rewrite{Host: in.GetHost(), Path: httprule.PathChange{Type: httprule.PathChangeType(in.GetPathType()), Value: in.GetPath()}}
}

func headerChangesToPB(c httprule.HeaderChanges) *pb.HeaderChanges {
	if c.IsZero() {
		return nil
	}
	field := func(f httprule.Field) *pb.HeaderField { return &pb.HeaderField{Name: f.Name, Value: f.Value} }
	return &pb.HeaderChanges{Remove: c.Remove, Set: convertAll(c.Set, field), Add: convertAll(c.Add, field)}
}

func headerChangesFromPB(in *pb.HeaderChanges) httprule.HeaderChanges {
	field := func(f *pb.HeaderField) httprule.Field { return httprule.Field{Name: f.GetName(), Value: f.GetValue()} }
	return httprule.HeaderChanges{Remove: in.GetRemove(), Set: convertAll(in.GetSet(), field), Add: convertAll(in.GetAdd(), field)}
}
