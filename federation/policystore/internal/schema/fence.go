package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

type activeValue struct {
	Cluster federation.ClusterName `json:"cluster"`
	LeaseMS int64                  `json:"leaseMS"`
	Paused  bool                   `json:"paused,omitempty"`

	Promotion uint32 `json:"promotion,omitempty"`
	Halted    bool   `json:"halted,omitempty"`
}

// instanceValue names its cluster, because a stored value may have kept it through a promotion.
type instanceValue struct {
	Cluster    federation.ClusterName `json:"cluster"`
	InstanceID string                 `json:"instanceID"`
}

// instanceToValue is nil if neither the policy nor its old value has an instance.
func instanceToValue(p *federation.Policy, old []byte) *instanceValue {
	if p.ActiveInstance == "" && !bytes.Contains(old, []byte(`"activeInstance":`)) {
		return nil
	}
	return &instanceValue{p.Active.Cluster, p.ActiveInstance}
}

func (v *instanceValue) of(cluster federation.ClusterName) string {
	if v == nil || v.Cluster != cluster {
		return ""
	}
	return v.InstanceID
}

func activeToValue(a federation.Active) json.RawMessage {
	if !a.IsSet() {
		return nil
	}
	if a.Unnumbered {
		a.Promotion = 0
	}
	text, _ := json.Marshal(activeValue{a.Cluster, a.Lease.Milliseconds(), a.Paused, a.Promotion, a.Halted}) // such fields always marshal
	return text
}

func readActive(text json.RawMessage) (federation.Active, error) {
	var v activeValue
	if len(text) > 0 {
		if err := json.Unmarshal(text, &v); err != nil {
			return federation.Active{}, fmt.Errorf("policy's active: %w", err)
		}
	}
	unnumbered := v.Cluster != "" && v.Promotion == 0
	if unnumbered {
		v.Promotion = 1
	}
	return federation.Active{
		Cluster: v.Cluster, Lease: leaseOf(v.LeaseMS), Paused: v.Paused || v.Halted, Promotion: min(v.Promotion, federation.MaxPromotion), Halted: v.Halted,
		Unnumbered: unnumbered,
	}, nil
}

// clearActive overwrites the field of the old value, which would be kept if it were left out.
func (v *versionValue) clearActive(old []byte) {
	if v.Active == nil && bytes.Contains(old, []byte(`"active":`)) {
		v.Active = json.RawMessage("null")
	}
}

func leaseOf(milliseconds int64) time.Duration {
	return time.Duration(min(max(milliseconds, 0), federation.MaxActiveLease.Milliseconds())) * time.Millisecond
}

// fenceValue lies inside an export's residency. A reader that does not understand it neither serves nor calls the service.
type fenceValue struct {
	State    federation.FenceState `json:"state"`
	Term     uint64                `json:"term"`
	LastHeld uint64                `json:"lastHeld"`
	LeaseMS  int64                 `json:"leaseMS"`

	Promotion uint32               `json:"promotion,omitempty"`
	Lacks     federation.FenceLack `json:"lacks,omitempty"`
	Answer    string               `json:"answer,omitempty"`

	// First and Primary are only read. Stored values may have First for promotion 1, and Primary beside a lack of the lease
	// for that of a primary.
	First   bool `json:"first,omitempty"`
	Primary bool `json:"primary,omitempty"`
}

// maxTerm leaves room for every later claim.
const maxTerm = 1 << 53

func exportResidencyToValue(r federation.Residency, f federation.Fence) json.RawMessage {
	if !f.IsSet() {
		return residencyToValue(r)
	}
	fields := map[string]json.RawMessage{}
	_ = json.Unmarshal(residencyToValue(r), &fields) // it fails only for none
	v := fenceValue{State: f.State, Term: f.Term, LastHeld: f.LastHeld, LeaseMS: f.Lease.Milliseconds(), Promotion: f.Promotion, Lacks: f.Lacks, Answer: f.Answer}
	fields["fence"], _ = json.Marshal(v)
	text, _ := json.Marshal(fields)
	return text
}

// readExportResidency takes a statement that it does not understand for none, which no promotion gets past.
func readExportResidency(text json.RawMessage) (federation.Residency, federation.Fence) {
	var (
		fields map[string]json.RawMessage
		v      fenceValue
	)
	if !bytes.Contains(text, []byte(`"fence"`)) || json.Unmarshal(text, &fields) != nil || json.Unmarshal(fields["fence"], &v) != nil ||
		known(v.State, federation.FenceClaimed, federation.FenceHeld, federation.FenceClosed) == "" || v.Term > maxTerm || v.LastHeld > v.Term {
		return readResidency(text), federation.Fence{}
	}
	if delete(fields, "fence"); v.First {
		v.Promotion = 1
	}
	if v.Primary {
		v.Lacks = federation.LacksPrimary
	}
	rest, _ := json.Marshal(fields) // they have just been read
	return readResidency(rest), federation.Fence{
		State: v.State, Term: v.Term, LastHeld: v.LastHeld, Lease: leaseOf(v.LeaseMS),
		Promotion: min(v.Promotion, federation.MaxPromotion), Lacks: known(v.Lacks, federation.LacksGateway, federation.LacksLease, federation.LacksPrimary),
		Answer: short(v.Answer),
	}
}
