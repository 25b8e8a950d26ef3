package httproute

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/ptr"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// What the loss of a reference means for requests.
const (
	backendEffect = "Its share of the requests gets status 500"
	mirrorEffect  = "No request is copied to it"
)

// translation is one route's rules on one port.
type translation struct {
	directory directory
	port      federation.ServicePort

	// rules are in the route's order, one for each valid match.
	rules []httprule.Rule
	// dropped has a problem for each rule of the route that is invalid.
	dropped []problem
	// invalid is set if all rules are. backendless names the valid rules that lead nowhere.
	invalid     *problem
	backendless []string
	// unresolved are the references that lead nowhere. uses are the others, which the engine may yet refuse.
	unresolved []problem
	uses       []reconcile.BackendUse
}

func translate(d directory, r *route, port federation.ServicePort) *translation {
	t := &translation{directory: d, port: port}
	for i := range r.rules {
		name := cmp.Or(string(ptr.Deref(r.rules[i].Name, "")), strconv.Itoa(i))
		if p := t.add(fmt.Sprintf("%s/%s/%s", r.kind, r.GetName(), name), &r.rules[i]); p != nil {
			t.dropped = append(t.dropped, *problemf(p.reason, "%s: %s", name, p.message))
		} else if added := &t.rules[len(t.rules)-1]; added.Filters.Redirect == nil && added.Pick(0) == nil {
			t.backendless = append(t.backendless, name)
		}
	}
	if len(r.rules) > 0 && len(t.dropped) == len(r.rules) {
		t.invalid = problemf(t.dropped[0].reason, "no rule is valid. Rule %s", joined(t.dropped, ". Rule "))
	}
	return t
}

// add appends a rule, and says why it is invalid. The valid matches of an invalid rule stay and answer with an error,
// so that their requests do not fall to a broader rule. An invalid match cannot say which requests are its own.
func (t *translation) add(name string, declared *rule) *problem {
	action, err := t.action(declared)
	var matches []httprule.Match
	for _, action.Match = range declared.matches {
		err = cmp.Or(err, action.Validate())
		if action.Match.Validate() == nil {
			matches = append(matches, action.Match)
		}
	}
	if err != nil {
		action = httprule.Rule{Invalid: err.Error()}
	}
	action.Name = name
	for _, action.Match = range matches {
		t.rules = append(t.rules, action)
	}
	switch {
	case errors.Is(err, errIncompatible):
		return &problem{gatewayapi.RouteReasonIncompatibleFilters, err.Error()}
	case err != nil:
		return &problem{gatewayapi.RouteReasonUnsupportedValue, err.Error()}
	}
	return nil
}

var errIncompatible = errors.New("RequestRedirect and URLRewrite exclude each other: remove one")

// action is what a rule does with the requests that it matches.
func (t *translation) action(declared *rule) (out httprule.Rule, err error) {
	switch {
	case declared.unreadable != nil:
		return out, declared.unreadable
	case declared.Retry != nil:
		return out, errors.New("retry is not supported: set spec.http.retries in the backend's RoutingPolicy")
	case declared.SessionPersistence != nil: //nolint:staticcheck // it is deprecated, and must still be refused
		return out, errors.New("sessionPersistence is not supported: set http.session in a RoutingPolicy, or sessionAffinity on the exported Service")
	}
	timeouts := ptr.Deref(declared.Timeouts, gatewayapi.HTTPRouteTimeouts{})
	if out.Timeout, err = duration(timeouts.Request); err != nil {
		return out, err
	}
	if out.BackendTimeout, err = duration(timeouts.BackendRequest); err != nil {
		return out, err
	}
	if out.Filters, out.Invalid, err = t.filters(declared.Filters); err != nil {
		return out, err
	}
	for i := range declared.BackendRefs {
		backend, err := t.backend(&declared.BackendRefs[i])
		if err != nil {
			return out, fmt.Errorf("backend %s: %w", declared.BackendRefs[i].Name, err)
		}
		out.Backends = append(out.Backends, backend)
	}
	return out, nil
}

func duration(d *gatewayapi.Duration) (time.Duration, error) {
	parsed, err := time.ParseDuration(string(ptr.Deref(d, "0s")))
	if err != nil {
		return 0, fmt.Errorf("timeouts: %w", err)
	}
	return parsed, nil
}

func (t *translation) backend(ref *gatewayapi.HTTPBackendRef) (out httprule.Backend, err error) {
	out.Weight = unsigned(ptr.Deref(ref.Weight, 1))
	if out.Filters, out.Invalid, err = t.filters(ref.Filters); err != nil {
		return out, err
	}
	effect := backendEffect
	if out.Weight == 0 {
		effect = "It has the weight 0, so no request fails"
	}
	port, p := t.resolve(ref.BackendObjectReference, false, effect)
	if out.Port = port; p != nil {
		out.Invalid = p.message
	}
	return out, nil
}

func (t *translation) resolve(ref gatewayapi.BackendObjectReference, mirror bool, effect string) (federation.ServicePort, *problem) {
	port, p := t.directory.backendPort(t.port, ref)
	if p != nil {
		t.unresolved = append(t.unresolved, problem{p.reason, p.message + ". " + effect})
	} else {
		t.uses = append(t.uses, reconcile.BackendUse{Parent: t.port, Backend: port, Mirror: mirror})
	}
	return port, p
}

// filters converts a list. invalid is set for an ExtensionRef, which Gateway API counts as an unresolved reference
// and not as an invalid rule.
func (t *translation) filters(declared []gatewayapi.HTTPRouteFilter) (out httprule.Filters, invalid string, err error) {
	var host string // of the last filter that sets one
	for i := range declared {
		switch f := &declared[i]; {
		case f.RequestHeaderModifier != nil:
			out.RequestHeaders = headerChanges(f.RequestHeaderModifier)
			host = cmp.Or(takeHost(&out.RequestHeaders), host)
		case f.ResponseHeaderModifier != nil:
			out.ResponseHeaders = headerChanges(f.ResponseHeaderModifier)
		case f.URLRewrite != nil:
			out.Rewrite = httprule.Rewrite{Host: string(ptr.Deref(f.URLRewrite.Hostname, "")), Path: pathChange(f.URLRewrite.Path)}
			host = cmp.Or(out.Rewrite.Host, host)
		case f.RequestRedirect != nil:
			out.Redirect = redirect(f.RequestRedirect)
		case f.RequestMirror != nil:
			if port, p := t.resolve(f.RequestMirror.BackendRef, true, mirrorEffect); p == nil {
				out.Mirrors = append(out.Mirrors, mirror(port, f.RequestMirror))
			}
		case f.ExtensionRef != nil:
			invalid = fmt.Sprintf("Causeway has no filter of the kind %s: remove the ExtensionRef", f.ExtensionRef.Kind)
			t.unresolved = append(t.unresolved, problem{gatewayapi.RouteReasonInvalidKind, invalid + ". Its requests get status 500"})
		default:
			return out, "", fmt.Errorf("the filter %s is not supported: remove it", f.Type)
		}
	}
	if out.Redirect != nil && out.Rewrite != (httprule.Rewrite{}) {
		return out, "", errIncompatible
	}
	if out.Redirect == nil { // else no request is sent on
		out.Rewrite.Host = host
	}
	return out, invalid, nil
}

// takeHost removes the setting of Host from changes, and returns its value. As a rewrite it also sets HTTP/2's :authority.
func takeHost(changes *httprule.HeaderChanges) (host string) {
	if i := slices.IndexFunc(changes.Set, func(f httprule.Field) bool { return strings.EqualFold(f.Name, "Host") && f.Value != "" }); i >= 0 {
		host = changes.Set[i].Value
		changes.Set = slices.Concat(changes.Set[:i], changes.Set[i+1:])
	}
	return host
}

func headerChanges(f *gatewayapi.HTTPHeaderFilter) httprule.HeaderChanges {
	fields := func(headers []gatewayapi.HTTPHeader) (out httprule.Fields) {
		for _, h := range firstOfEachName(headers, func(h gatewayapi.HTTPHeader) string { return string(h.Name) }) {
			out = append(out, httprule.Field{Name: string(h.Name), Value: h.Value})
		}
		return out
	}
	return httprule.HeaderChanges{Remove: f.Remove, Set: fields(f.Set), Add: fields(f.Add)}
}

// firstOfEachName leaves out the entries whose header an earlier one names in another letter case, as Gateway API asks.
func firstOfEachName[T any](all []T, name func(T) string) (out []T) {
	for _, one := range all {
		if !slices.ContainsFunc(out, func(earlier T) bool { return strings.EqualFold(name(earlier), name(one)) }) {
			out = append(out, one)
		}
	}
	return out
}

func pathChange(m *gatewayapi.HTTPPathModifier) httprule.PathChange {
	if m == nil {
		return httprule.PathChange{}
	}
	return httprule.PathChange{Type: httprule.PathChangeType(m.Type), Value: ptr.Deref(cmp.Or(m.ReplaceFullPath, m.ReplacePrefixMatch), "")}
}

func redirect(f *gatewayapi.HTTPRequestRedirectFilter) *httprule.Redirect {
	return &httprule.Redirect{
		Status: ptr.Deref(f.StatusCode, http.StatusFound), Scheme: ptr.Deref(f.Scheme, ""), Host: string(ptr.Deref(f.Hostname, "")),
		Port: uint16(ptr.Deref(f.Port, 0)), Path: pathChange(f.Path), //nolint:gosec // the CRD admits 1 to 65535
	}
}

func mirror(port federation.ServicePort, f *gatewayapi.HTTPRequestMirrorFilter) httprule.Mirror {
	const all = 100
	part := ptr.Deref(f.Fraction, gatewayapi.Fraction{Numerator: ptr.Deref(f.Percent, all)})
	return httprule.Mirror{Port: port, Numerator: unsigned(part.Numerator), Denominator: unsigned(ptr.Deref(part.Denominator, all))}
}

func unsigned(n int32) uint32 { return uint32(max(n, 0)) }
