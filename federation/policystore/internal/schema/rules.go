package schema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// reachValue says how a policy chooses its services, if not by name.
type reachValue struct {
	Scope  string            `json:"scope"`
	Labels map[string]string `json:"labels,omitempty"`
}

// rulesValue are the rules that came after regions, onPartition and maxRecordAge. Enum values
// that this release does not know mean the default, except in residency.
type rulesValue struct {
	Weights         []weightValue            `json:"weights,omitempty"`
	MaxAddedLatency string                   `json:"maxAddedLatency,omitempty"`
	BeyondLatency   federation.BeyondLatency `json:"beyondLatency,omitempty"`
	// SpillThreshold and SpillFloor are in thousandths.
	SpillThreshold uint16              `json:"spillThreshold,omitempty"`
	SpillFloor     uint16              `json:"spillFloor,omitempty"`
	SpillRamp      string              `json:"spillRamp,omitempty"`
	SpillDwell     string              `json:"spillDwell,omitempty"`
	Mode           federation.Mode     `json:"mode,omitempty"`
	Priority       federation.Priority `json:"priority,omitempty"`
	// Availability is in millionths.
	Availability uint32 `json:"availability,omitempty"`
	LatencyP99   string `json:"latencyP99,omitempty"`
	Responses    bool   `json:"responses,omitempty"`
	// Residency is a residencyValue. It is read apart, and strictly: whatever of it is not
	// understood closes it.
	Residency json.RawMessage `json:"residency,omitempty"`
	HTTP      *httpValue      `json:"http,omitempty"`

	SilenceTimeout string                    `json:"silenceTimeout,omitempty"`
	Degraded       federation.DegradedAction `json:"degraded,omitempty"`
	FailureCodes   []int                     `json:"failureCodes,omitempty"`

	ConnectionDrain string `json:"connectionDrain,omitempty"`

	Clusters       []federation.ClusterName `json:"clusters,omitempty"`
	ClusterWeights []clusterWeightValue     `json:"clusterWeights,omitempty"`

	Callers   []callerValue       `json:"callers,omitempty"`
	Unlisted  federation.Unlisted `json:"unlisted,omitempty"`
	HoldAfter string              `json:"holdAfter,omitempty"`

	Near []nearValue `json:"near,omitempty"`

	Reset []federation.Setting `json:"reset,omitempty"`
}

type nearValue struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

type clusterWeightValue struct {
	Cluster federation.ClusterName `json:"cluster"`
	Weight  uint32                 `json:"weight"`
}

type weightValue struct {
	Region federation.Region `json:"region"`
	Weight uint32            `json:"weight"`
}

type residencyValue struct {
	AllowedRegions       []federation.Region       `json:"allowedRegions,omitempty"`
	DeniedRegions        []federation.Region       `json:"deniedRegions,omitempty"`
	AllowedJurisdictions []federation.Jurisdiction `json:"allowedJurisdictions,omitempty"`
	DeniedJurisdictions  []federation.Jurisdiction `json:"deniedJurisdictions,omitempty"`
	MaxPolicyAge         string                    `json:"maxPolicyAge,omitempty"`
	// Fenced has no effect. Stored policies may have it, and readResidency refuses unknown fields.
	Fenced bool `json:"fenced,omitempty"`
}

func reachToValue(p federation.PolicyVersion) *reachValue {
	if p.Scope == federation.ScopeName {
		return nil
	}
	return &reachValue{Scope: p.Scope.String(), Labels: p.Labels}
}

// into gives p its scope. Of one that we do not know only the residency counts.
func (v *reachValue) into(p *federation.PolicyVersion) {
	if v == nil {
		return
	}
	p.Labels = v.Labels
	for _, s := range []federation.PolicyScope{federation.ScopeName, federation.ScopeLabels, federation.ScopeNamespace, federation.ScopeFederation} {
		if s.String() == v.Scope {
			p.Scope = s
			return
		}
	}
	p.Scope, p.Labels, p.Rules = federation.ScopeUnknown, nil, federation.Rules{Residency: p.Residency}
}

func rulesToValue(r federation.Rules) *rulesValue {
	v := rulesValue{
		MaxAddedLatency: durationText(r.MaxAddedLatency), BeyondLatency: r.BeyondLatency,
		SpillThreshold: r.Spill.Threshold, SpillFloor: r.Spill.Floor, SpillRamp: durationText(r.Spill.Ramp), SpillDwell: durationText(r.Spill.Dwell),
		Mode: r.Mode, Priority: r.Priority, Availability: r.Objectives.Availability, LatencyP99: durationText(r.Objectives.LatencyP99),
		Residency: residencyToValue(r.Residency), HTTP: httpToValue(r.HTTP), SilenceTimeout: durationText(r.SilenceTimeout),
		Degraded: r.Degraded, FailureCodes: r.FailureCodes, Responses: r.Objectives.Responses, ConnectionDrain: r.ConnectionDrain.String(),
		Reset: r.Reset,
	}
	for _, w := range r.Weights {
		v.Weights = append(v.Weights, weightValue(w))
	}
	v.Clusters, v.Callers, v.Unlisted, v.HoldAfter = r.Clusters, callersToValue(r.Callers), r.Unlisted, durationText(r.HoldAfter)
	for _, w := range r.ClusterWeights {
		v.ClusterWeights = append(v.ClusterWeights, clusterWeightValue(w))
	}
	for _, service := range r.Near {
		v.Near = append(v.Near, nearValue(service))
	}
	if text, err := json.Marshal(v); err != nil || string(text) == "{}" {
		return nil
	}
	return &v
}

func residencyToValue(r federation.Residency) json.RawMessage {
	text, err := json.Marshal(residencyValue{
		AllowedRegions: r.AllowedRegions, DeniedRegions: r.DeniedRegions,
		AllowedJurisdictions: r.AllowedJurisdictions, DeniedJurisdictions: r.DeniedJurisdictions, MaxPolicyAge: durationText(r.MaxPolicyAge),
	})
	if err != nil || string(text) == "{}" { // strings and lists of them always marshal
		return nil
	}
	return text
}

func (v *rulesValue) into(r *federation.Rules) error {
	if v == nil {
		return nil
	}
	for _, w := range v.Weights {
		r.Weights = append(r.Weights, federation.RegionWeight(w))
	}
	r.Clusters, r.Callers, r.Unlisted = v.Clusters, readCallers(v.Callers), readUnlisted(v.Unlisted)
	for _, w := range v.ClusterWeights {
		r.ClusterWeights = append(r.ClusterWeights, federation.ClusterWeight(w))
	}
	for _, service := range v.Near {
		r.Near = append(r.Near, federation.ServiceName(service))
	}
	r.BeyondLatency = known(v.BeyondLatency, federation.BeyondShed, federation.BeyondServe)
	r.Mode = known(v.Mode, federation.ModeAutomatic, federation.ModeAdvise, federation.ModeManual)
	r.Priority = known(v.Priority, federation.PriorityHigh, federation.PriorityNormal, federation.PriorityLow)
	r.FailureCodes, r.Objectives.Responses, r.Reset = v.FailureCodes, v.Responses, v.Reset
	r.ConnectionDrain = federation.ReadConnectionDrain(v.ConnectionDrain)
	r.Degraded = known(v.Degraded, federation.DegradedMoveOnFailure, federation.DegradedMove, federation.DegradedReport)
	r.Spill.Threshold, r.Spill.Floor, r.Objectives.Availability = v.SpillThreshold, v.SpillFloor, v.Availability
	r.Residency = readResidency(v.Residency)
	faults := []error{v.HTTP.into(&r.HTTP)}
	for _, d := range []struct {
		name, text string
		into       *time.Duration
	}{
		{"maxAddedLatency", v.MaxAddedLatency, &r.MaxAddedLatency}, {"spillRamp", v.SpillRamp, &r.Spill.Ramp},
		{"spillDwell", v.SpillDwell, &r.Spill.Dwell}, {"latencyP99", v.LatencyP99, &r.Objectives.LatencyP99},
		{"silenceTimeout", v.SilenceTimeout, &r.SilenceTimeout}, {"holdAfter", v.HoldAfter, &r.HoldAfter},
	} {
		var err error
		if *d.into, err = positive(d.text); err != nil {
			faults = append(faults, fmt.Errorf("policy's %s: %w", d.name, err))
		}
	}
	return errors.Join(faults...)
}

// known returns value if it is one of the allowed enum values, else "".
func known[T ~string](value T, allowed ...T) T {
	if slices.Contains(allowed, value) {
		return value
	}
	return ""
}

// readResidency fails closed: one that a newer version wrote, with rules that we do not
// know, allows no place at all here.
func readResidency(text json.RawMessage) federation.Residency {
	if len(text) == 0 || string(text) == "null" {
		return federation.Residency{}
	}
	var v residencyValue
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(&v)
	age, ageErr := positive(v.MaxPolicyAge)
	if err != nil || ageErr != nil {
		return federation.ClosedResidency()
	}
	return federation.Residency{
		AllowedRegions: v.AllowedRegions, DeniedRegions: v.DeniedRegions,
		AllowedJurisdictions: v.AllowedJurisdictions, DeniedJurisdictions: v.DeniedJurisdictions, MaxPolicyAge: age,
	}
}
