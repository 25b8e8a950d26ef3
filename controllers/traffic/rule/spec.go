package rule

import (
	"math"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// Spec is the inverse of Of.
func Spec(r federation.Rules) api.RoutingRules {
	spec := api.RoutingRules{
		Regions: texts[api.RegionName](r.Regions), OnPartition: api.PartitionPolicy(r.OnPartition),
		MaxRecordAge: optional(r.MaxRecordAge), MaxAddedLatency: optional(r.MaxAddedLatency), SilenceTimeout: optional(r.SilenceTimeout),
		BeyondLatency: api.BeyondLatency(r.BeyondLatency), Mode: api.RoutingMode(r.Mode), Priority: api.PriorityClass(r.Priority),
		Degraded: api.DegradedAction(r.Degraded), ConnectionDrain: r.ConnectionDrain.String(), Unlisted: api.UnlistedPlaces(r.Unlisted),
	}
	for _, o := range r.Callers {
		order := Spec(o.Rules())
		spec.Callers = append(spec.Callers, api.CallerOrder{
			From:    api.CallingClusters{Regions: texts[api.RegionName](o.From.Regions), Clusters: texts[api.ClusterName](o.From.Clusters)},
			Regions: order.Regions, RegionWeights: order.RegionWeights, Clusters: order.Clusters, ClusterWeights: order.ClusterWeights, Unlisted: order.Unlisted,
		})
	}
	for _, code := range r.FailureCodes {
		spec.FailureCodes = append(spec.FailureCodes, api.HTTPStatusCode(code)) //nolint:gosec // at most MaxRetryCode
	}
	for _, w := range r.Weights {
		spec.RegionWeights = append(spec.RegionWeights, api.RegionWeight{Region: api.RegionName(w.Region), Weight: int32(min(w.Weight, math.MaxInt32))}) //nolint:gosec // bounded
	}
	spec.Clusters = texts[api.ClusterName](r.Clusters)
	for _, w := range r.ClusterWeights {
		spec.ClusterWeights = append(spec.ClusterWeights, api.ClusterWeight{Cluster: api.ClusterName(w.Cluster), Weight: int32(min(w.Weight, math.MaxInt32))}) //nolint:gosec // bounded
	}
	if s := r.Spill; s != (federation.Spill{}) {
		spec.Spill = &api.Spill{
			Threshold: api.Percentage(percentText(float64(s.Threshold), 1000)), Floor: api.Percentage(percentText(float64(s.Floor), 1000)),
			Ramp: optional(s.Ramp), Dwell: optional(s.Dwell),
		}
	}
	if o := r.Objectives; o != (federation.Objectives{}) {
		spec.Objectives = &api.Objectives{Availability: percentText(float64(o.Availability), 1e6), LatencyP99: optional(o.LatencyP99)}
		if o.Responses && o.LatencyP99 > 0 {
			spec.Objectives.LatencyOf = api.LatencyOfResponse
		}
	}
	if s := r.Residency; s.Asks() {
		spec.Residency = &api.Residency{
			AllowedRegions: texts[api.RegionName](s.AllowedRegions), DeniedRegions: texts[api.RegionName](s.DeniedRegions),
			AllowedJurisdictions: texts[api.JurisdictionName](s.AllowedJurisdictions), DeniedJurisdictions: texts[api.JurisdictionName](s.DeniedJurisdictions),
			MaxPolicyAge: optional(s.MaxPolicyAge),
		}
	}
	if h := r.HTTP; !h.Equal(federation.HTTPPolicy{}) {
		spec.HTTP = &api.HTTPRules{Timeout: optional(h.Timeout), PerTryTimeout: optional(h.PerTryTimeout), Retries: retriesSpec(h.Retries)}
		var reads []api.HTTPRead
		for _, read := range h.Reads.All() {
			reads = append(reads, api.HTTPRead(read))
		}
		if len(reads) > 0 {
			spec.HTTP.Reads = &reads
		}
		if h.Session != (federation.HTTPSession{}) {
			spec.HTTP.Session = new(api.HTTPSession(h.Session))
		}
	}
	return spec
}

func retriesSpec(r *federation.HTTPRetries) *api.HTTPRetries {
	if r == nil {
		return nil
	}
	spec := &api.HTTPRetries{Attempts: new(int32(r.Attempts)), Codes: []api.HTTPStatusCode{}, Backoff: optional(r.Backoff)} //nolint:gosec // at most MaxHTTPRetries
	for _, code := range r.Codes {
		spec.Codes = append(spec.Codes, api.HTTPStatusCode(code)) //nolint:gosec // at most MaxRetryCode
	}
	return spec
}

func percentText(part, whole float64) string {
	if part == 0 {
		return ""
	}
	return strconv.FormatFloat(part*100/whole, 'f', -1, 64) + "%"
}

func optional(d time.Duration) *metav1.Duration {
	if d == 0 {
		return nil
	}
	return &metav1.Duration{Duration: d}
}
