// Package rule translates what RoutingPolicies and the defaults of a MeshFederation ask
// into the federation's values.
//
// It owns the translation; what rules mean is federation/decide/routing's, and what may be written
// is the CRDs'. Pure, any goroutine.
//
// Invariants:
//  1. What cannot be read is an error. It never becomes a looser rule.
package rule

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Of reads rules. An error joins all faults, each with its field; the rest stands.
func Of(spec api.RoutingRules) (federation.Rules, error) {
	r := federation.Rules{
		Regions:         texts[federation.Region](spec.Regions),
		OnPartition:     federation.PartitionPolicy(spec.OnPartition),
		MaxRecordAge:    duration(spec.MaxRecordAge),
		MaxAddedLatency: duration(spec.MaxAddedLatency),
		BeyondLatency:   federation.BeyondLatency(spec.BeyondLatency),
		Mode:            federation.Mode(spec.Mode),
		Priority:        federation.Priority(spec.Priority),
		HTTP:            httpPolicy(spec.HTTP),
		SilenceTimeout:  duration(spec.SilenceTimeout),
		Degraded:        federation.DegradedAction(spec.Degraded),
		ConnectionDrain: federation.ReadConnectionDrain(spec.ConnectionDrain),
		Unlisted:        federation.Unlisted(spec.Unlisted),
	}
	for _, o := range spec.Callers {
		order, _ := Of(api.RoutingRules{Regions: o.Regions, RegionWeights: o.RegionWeights, Clusters: o.Clusters, ClusterWeights: o.ClusterWeights, Unlisted: o.Unlisted}) // these fields cannot fail
		r.Callers = append(r.Callers, order.OrderFor(federation.Wave{Regions: texts[federation.Region](o.From.Regions), Clusters: texts[federation.ClusterName](o.From.Clusters)}))
	}
	for _, code := range spec.FailureCodes {
		r.FailureCodes = append(r.FailureCodes, int(code))
	}
	for _, w := range spec.RegionWeights {
		r.Weights = append(r.Weights, federation.RegionWeight{Region: federation.Region(w.Region), Weight: uint32(max(0, w.Weight))}) //nolint:gosec // the schema bounds it
	}
	r.Clusters = texts[federation.ClusterName](spec.Clusters)
	for _, w := range spec.ClusterWeights {
		r.ClusterWeights = append(r.ClusterWeights, federation.ClusterWeight{Cluster: federation.ClusterName(w.Cluster), Weight: uint32(max(0, w.Weight))}) //nolint:gosec // the schema bounds it
	}
	var faults []error
	part := func(field, text string, whole float64) float64 {
		n, err := percent(text, whole)
		if err != nil {
			faults = append(faults, fmt.Errorf("%s %w", field, err))
		}
		return n
	}
	if s := spec.Spill; s != nil {
		r.Spill = federation.Spill{
			Threshold: uint16(part("spill.threshold", string(s.Threshold), 1000)), Floor: uint16(part("spill.floor", string(s.Floor), 1000)),
			Ramp: duration(s.Ramp), Dwell: duration(s.Dwell),
		}
	}
	if o := spec.Objectives; o != nil {
		r.Objectives = federation.Objectives{Availability: uint32(part("objectives.availability", o.Availability, 1e6)), LatencyP99: duration(o.LatencyP99)}
		r.Objectives.Responses = o.LatencyOf == api.LatencyOfResponse
	}
	r.Residency = Residency(spec.Residency)
	return r, errors.Join(faults...)
}

// Residency reads a residency rule, which may be nil.
func Residency(spec *api.Residency) federation.Residency {
	if spec == nil {
		return federation.Residency{}
	}
	return federation.Residency{
		AllowedRegions: texts[federation.Region](spec.AllowedRegions), DeniedRegions: texts[federation.Region](spec.DeniedRegions),
		AllowedJurisdictions: texts[federation.Jurisdiction](spec.AllowedJurisdictions),
		DeniedJurisdictions:  texts[federation.Jurisdiction](spec.DeniedJurisdictions), MaxPolicyAge: duration(spec.MaxPolicyAge),
	}
}

// percent reads "99.9%" as a part of whole; "" is 0.
func percent(text string, whole float64) (float64, error) {
	if text == "" {
		return 0, nil
	}
	number, ok := strings.CutSuffix(text, "%")
	n, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || !(n >= 0 && n <= 100) {
		return 0, fmt.Errorf("%q is not a percentage from 0%% to 100%%", text)
	}
	return math.Round(n / 100 * whole), nil
}

func duration(d *metav1.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return d.Duration
}

func texts[T, S ~string](in []S) []T {
	var out []T
	for _, s := range in {
		out = append(out, T(s))
	}
	return out
}

// Places are all regions that rules name, to be compared with those that members have.
func Places(r federation.Rules) []federation.Region { return r.NamedRegions() }

// UnknownInOrder names the regions or clusters in the orders and weights of r that no member has, with the reason for a
// condition. Both are empty if there is none.
func UnknownInOrder(view *reconcile.View, r *federation.Rules) (reason, message string) {
	if message = UnknownRegions(view, Places(*r)); message != "" {
		return api.ReasonUnknownRegion, message
	}
	if refusal := view.Fencing().RefusePolicy(&federation.Policy{Rules: *r}); refusal.Unknown {
		return api.ReasonUnknownCluster, refusal.Message
	}
	return "", ""
}

// UnknownRegions names the regions that no member has, and those that there are.
func UnknownRegions(view *reconcile.View, regions []federation.Region) string {
	var known, faults []string
	for _, m := range view.Members {
		if m.Region != "" {
			known = append(known, string(m.Region))
		}
	}
	slices.Sort(known)
	known = slices.Compact(known)
	for _, region := range regions {
		if !slices.Contains(known, string(region)) {
			faults = append(faults, fmt.Sprintf("region %q belongs to no member", region))
		}
	}
	if len(faults) == 0 {
		return ""
	}
	return strings.Join(faults, ", ") + "; known: " + strings.Join(known, ", ")
}
