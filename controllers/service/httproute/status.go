package httproute

import (
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// controllerName marks Causeway's entries in status.parents.
const controllerName gatewayapi.GatewayController = api.GroupName + "/mesh"

const (
	conditionAccepted         = string(gatewayapi.RouteConditionAccepted)
	conditionResolvedRefs     = string(gatewayapi.RouteConditionResolvedRefs)
	conditionPartiallyInvalid = string(gatewayapi.RouteConditionPartiallyInvalid)
	// conditionSupported is True on every accepted route: a gateway that could not apply routes is not connected.
	conditionSupported = api.GroupName + "/GatewaysSupportRoutes"
	reasonSupported    = "Supported"
	// conditionServes is False or absent. Gateway API's own cannot say that a rule without backends answers with
	// status 500: its conformance tests want them True. It also tells a new leader that an invalid route was in force.
	conditionServes   = api.GroupName + "/RulesServeRequests"
	reasonNoBackend   = "NoBackend"
	reasonNoValidRule = "NoValidRule"
)

// maxListed bounds the problems in one message.
const maxListed = 5

// status returns the route's status.parents. Other controllers' entries, and the order of all, stay as they are.
func (o *outcome) status(view *reconcile.View) []gatewayapi.RouteParentStatus {
	out := statusOf(o.route.Object).DeepCopy().Parents
	out = slices.DeleteFunc(out, func(entry gatewayapi.RouteParentStatus) bool {
		return entry.ControllerName == controllerName && !slices.ContainsFunc(o.parents, func(p parentOutcome) bool { return p.owns(entry) })
	})
	for _, p := range o.parents {
		i := slices.IndexFunc(out, p.owns)
		if i < 0 {
			i, out = len(out), append(out, gatewayapi.RouteParentStatus{ParentRef: p.ref, ControllerName: controllerName})
		}
		p.tell(&out[i].Conditions, view, o.route.GetGeneration())
	}
	return out
}

func (p *parentOutcome) owns(entry gatewayapi.RouteParentStatus) bool { return isOurs(entry, p.ref) }

func isOurs(entry gatewayapi.RouteParentStatus, parent gatewayapi.ParentReference) bool {
	return entry.ControllerName == controllerName && reflect.DeepEqual(entry.ParentRef, parent)
}

// findings are those of all ports of a parent.
type findings struct {
	ports                         []string // on which the route applies
	refusals, dropped, unresolved []problem
}

func (p *parentOutcome) findings(routing *reconcile.HTTPRouting) (f findings) {
	if p.problem != nil {
		f.refusals = append(f.refusals, *p.problem)
	}
	for _, a := range p.attachments {
		f.unresolved = append(f.unresolved, a.unresolved...)
		switch _, imported := routing.Rules[a.port]; {
		case a.refusal != nil:
			f.refusals = append(f.refusals, *a.refusal)
		case a.invalid != nil:
			f.refusals = append(f.refusals, *a.invalid)
		case !imported:
			f.refusals = append(f.refusals, *problemf(gatewayapi.RouteReasonNoMatchingParent, "%s is not imported in this cluster: see `causewayctl explain %[1]s`", a.port))
		default:
			f.ports, f.dropped = append(f.ports, a.port.String()), append(f.dropped, a.dropped...)
			f.unresolved = append(f.unresolved, refusedUses(a.uses, routing)...)
		}
	}
	return f
}

// unserved returns why rules in force answer with an error, where no condition of Gateway API says so.
func (p *parentOutcome) unserved() *problem {
	for _, a := range p.attachments {
		switch {
		case a.refusal != nil:
		case a.invalid != nil:
			return problemf(reasonNoValidRule, "%s. The route's requests get status 500 until you mend or delete it", a.invalid.message)
		case len(a.backendless) > 0:
			return problemf(reasonNoBackend, "rule %s has no backend with a weight, so its requests get status 500: to serve them, add backendRefs, which may name the parent",
				strings.Join(a.backendless, " and rule "))
		}
	}
	return nil
}

func refusedUses(uses []reconcile.BackendUse, routing *reconcile.HTTPRouting) (out []problem) {
	for _, use := range uses {
		refusal, refused := routing.Refused[use]
		if !refused {
			continue
		}
		reason, effect := gatewayapi.RouteReasonRefNotPermitted, backendEffect
		if refusal.NotImported {
			reason = gatewayapi.RouteReasonBackendNotFound
		}
		if use.Mirror {
			effect = mirrorEffect
		}
		out = append(out, problem{reason, refusal.Message + ". " + effect})
	}
	return out
}

// tell sets the conditions of one parent.
func (p *parentOutcome) tell(list *[]metav1.Condition, view *reconcile.View, generation int64) {
	f := p.findings(&view.HTTPRouting)
	if len(f.ports) == 0 {
		condition.False(list, conditionAccepted, string(f.refusals[0].reason), joined(f.refusals, "; "), generation)
		meta.RemoveStatusCondition(list, conditionSupported)
	} else {
		message := "the route applies to " + strings.Join(f.ports, ", ")
		if len(f.refusals) > 0 {
			message += ", but not to all requests: " + joined(f.refusals, "; ")
		}
		condition.True(list, conditionAccepted, string(gatewayapi.RouteReasonAccepted), message, generation)
		condition.True(list, conditionSupported, reasonSupported, "all connected gateways apply routes", generation)
	}

	switch {
	case len(f.unresolved) > 0:
		condition.False(list, conditionResolvedRefs, string(f.unresolved[0].reason), joined(f.unresolved, ". "), generation)
	case len(f.ports) == 0:
		condition.Unknown(list, conditionResolvedRefs, string(gatewayapi.RouteReasonPending), "backends are checked once the route is accepted", generation)
	default:
		condition.True(list, conditionResolvedRefs, string(gatewayapi.RouteReasonResolvedRefs), "all backends are imported", generation)
	}

	if why := p.unserved(); why != nil {
		condition.False(list, conditionServes, string(why.reason), why.message, generation)
	} else {
		meta.RemoveStatusCondition(list, conditionServes)
	}

	if len(f.dropped) == 0 {
		meta.RemoveStatusCondition(list, conditionPartiallyInvalid)
		return
	}
	message := "Dropped Rule " + joined(f.dropped, ". Rule ") + ". Requests that such a rule matches get status 500"
	condition.True(list, conditionPartiallyInvalid, string(gatewayapi.RouteReasonUnsupportedValue), message, generation)
}

// joined lists the messages of problems, each once.
func joined(problems []problem, separator string) string {
	var messages []string
	for _, p := range problems {
		if !slices.Contains(messages, p.message) {
			messages = append(messages, p.message)
		}
	}
	return federation.Abridge(messages, separator, maxListed)
}
