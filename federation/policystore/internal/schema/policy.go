package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// policyValue keeps the newest version's fields beside its own, as before there was a
// history. All fields are written even when empty: encodeValue keeps what is left out. A
// reader of a version without one of them does as if it were empty.
type policyValue struct {
	header
	Order uint64 `json:"order"`
	versionValue
	// Observed is 0 in a value from before the field: Generation is meant then.
	Observed int64          `json:"observedGeneration"`
	Rollout  *planValue     `json:"rollout"`
	Undo     int64          `json:"undo"`
	Hold     bool           `json:"hold"`
	History  []versionValue `json:"history"`

	ActiveInstance *instanceValue `json:"activeInstance,omitempty"`
	// Release never falls, so it is left out while it is 0.
	Release uint32 `json:"release,omitempty"`
}

type versionValue struct {
	Targets     targetValues               `json:"targets"`
	Regions     []federation.Region        `json:"regions"`
	Generation  int64                      `json:"generation"`
	OnPartition federation.PartitionPolicy `json:"onPartition"`
	// MaxRecordAge is a Go duration; "" is none.
	MaxRecordAge string `json:"maxRecordAge"`
	// Reach is nil for a policy that names its targets.
	Reach *reachValue `json:"reach"`
	// Rules are all that versions before them do not know; nil if none is set.
	Rules *rulesValue `json:"rules"`
	// Active is an activeValue.
	Active json.RawMessage `json:"active,omitempty"`
}

type targetValue struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

type planValue struct {
	Waves []waveValue `json:"waves"`
	Bake  string      `json:"bake"`
	// MaxErrors is in thousandths; nil is no gate.
	MaxErrors  *uint16 `json:"maxErrorsPerMille"`
	MaxLatency string  `json:"maxLatency"`
}

type waveValue struct {
	Regions  []federation.Region      `json:"regions,omitempty"`
	Clusters []federation.ClusterName `json:"clusters,omitempty"`
}

func policyToValue(p federation.Policy) policyValue {
	v := policyValue{
		header: header{schemaVersion}, Order: p.Order, versionValue: versionToValue(p.PolicyVersion),
		Observed: p.Observed,
		Rollout:  planToValue(p.Rollout), Undo: p.Undo, Hold: p.Hold, Release: p.Release, History: []versionValue{},
	}
	for _, h := range p.History {
		v.History = append(v.History, versionToValue(h))
	}
	return v
}

// signatureReserve is the number of bytes left free in a value for its author's certificates and signature.
const signatureReserve = 8 << 10

// EncodePolicy encodes p over old, the value that its key holds. If the result is too large it
// drops versions from p.History, except those that the rollout in record refers to.
func EncodePolicy(p *federation.Policy, old []byte, record *federation.Rollout) ([]byte, error) {
	for {
		v := policyToValue(*p)
		v.clearActive(old)
		v.ActiveInstance = instanceToValue(p, old)
		value, err := encodeValue(v, old)
		if err == nil && len(value) <= MaxValueBytes-signatureReserve || err != nil && !errors.Is(err, ErrTooLarge) {
			return value, err
		}
		shorter := rollout.TrimTo(len(p.History)-1, p.History, record)
		if len(shorter) == len(p.History) {
			return value, err
		}
		p.History = shorter
	}
}

func versionToValue(p federation.PolicyVersion) versionValue {
	v := versionValue{
		Targets: targetValues{}, Regions: p.Regions, Generation: p.Generation,
		OnPartition: p.OnPartition, MaxRecordAge: durationText(p.MaxRecordAge), Reach: reachToValue(p), Rules: rulesToValue(p.Rules),
		Active: activeToValue(p.Active),
	}
	if v.Regions == nil {
		v.Regions = []federation.Region{}
	}
	for _, t := range p.Targets {
		v.Targets = append(v.Targets, targetValue(t))
	}
	return v
}

func planToValue(p *federation.RolloutPlan) *planValue {
	if p == nil {
		return nil
	}
	v := &planValue{Waves: []waveValue{}, Bake: durationText(p.Bake), MaxLatency: durationText(p.MaxLatency)}
	for _, w := range p.Waves {
		v.Waves = append(v.Waves, waveValue(w))
	}
	if p.MaxErrors.Known {
		v.MaxErrors = &p.MaxErrors.PerMille
	}
	return v
}

// DecodePolicy decodes and validates a policy that was written at a revision.
func DecodePolicy(r Ref, data []byte, revision uint64) (federation.Policy, error) {
	v, err := readPolicy(data)
	if err != nil {
		return federation.Policy{}, err
	}
	p := federation.Policy{
		ID:    federation.PolicyID{Origin: r.Cluster, Namespace: r.Namespace, Name: r.Name},
		Order: v.Order, Revision: revision, Observed: cmp.Or(v.Observed, v.Generation), Undo: v.Undo, Hold: v.Hold, Release: min(v.Release, federation.MaxRelease),
	}
	var faults []error
	if v.Order == 0 || v.Order > MaxOrder {
		faults = append(faults, errors.New("policy with a missing or invalid order"))
	}
	if len(v.History) > federation.MaxPolicyHistory {
		faults = append(faults, fmt.Errorf("policy with %d earlier versions, at most %d are allowed", len(v.History), federation.MaxPolicyHistory))
	}
	if p.PolicyVersion, err = v.version(); err != nil {
		faults = append(faults, err)
	}
	p.ActiveInstance = v.ActiveInstance.of(p.Active.Cluster)
	for _, h := range v.History {
		earlier, err := h.version()
		if err != nil {
			faults = append(faults, fmt.Errorf("generation %d: %w", h.Generation, err))
		}
		p.History = append(p.History, earlier)
	}
	if p.Rollout, err = v.Rollout.plan(); err != nil {
		faults = append(faults, err)
	}
	if err := p.Validate(); err != nil {
		faults = append(faults, err)
	}
	return p, errors.Join(faults...)
}

func readPolicy(data []byte) (v policyValue, err error) {
	if len(data) > MaxValueBytes {
		return v, decodeValue(data, &v)
	}
	rest, targets, found := withoutTargets(data)
	if err = decodeValue(rest, &v); found {
		v.Targets = targets
	}
	return v, err
}

func (v versionValue) version() (federation.PolicyVersion, error) {
	p := federation.PolicyVersion{Generation: v.Generation, Rules: federation.Rules{Regions: v.Regions, OnPartition: v.OnPartition}}
	p.Targets = slices.Grow(p.Targets, len(v.Targets))
	for _, t := range v.Targets {
		p.Targets = append(p.Targets, federation.ServiceName(t))
	}
	var err error
	if p.MaxRecordAge, err = positive(v.MaxRecordAge); err != nil {
		return p, fmt.Errorf("policy's maxRecordAge: %w", err)
	}
	if err := v.Rules.into(&p.Rules); err != nil {
		return p, err
	}
	if p.Active, err = readActive(v.Active); err != nil {
		return p, err
	}
	v.Reach.into(&p)
	return p, nil
}

func (v *planValue) plan() (*federation.RolloutPlan, error) {
	if v == nil {
		return nil, nil
	}
	p := &federation.RolloutPlan{}
	if len(v.Waves) > federation.MaxWaves {
		return nil, fmt.Errorf("policy with %d waves, at most %d are allowed", len(v.Waves), federation.MaxWaves)
	}
	for _, w := range v.Waves {
		p.Waves = append(p.Waves, federation.Wave(w))
	}
	if v.MaxErrors != nil {
		p.MaxErrors = federation.Measure{Known: true, PerMille: *v.MaxErrors}
	}
	var faults [2]error
	p.Bake, faults[0] = positive(v.Bake)
	p.MaxLatency, faults[1] = positive(v.MaxLatency)
	if err := errors.Join(faults[:]...); err != nil {
		return nil, fmt.Errorf("policy's rollout: %w", err)
	}
	return p, nil
}

// durationText is "" for 0.
func durationText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// positive reads durationText.
func positive(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%q is not a positive duration", text)
	}
	return d, nil
}
