package schema

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/causeway-mesh/causeway/federation"
)

type memberValue struct {
	header
	Region       federation.Region       `json:"region"`
	Zone         federation.Zone         `json:"zone"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction"`
	TrustDomain  federation.TrustDomain  `json:"trustDomain"`
	InstanceID   string                  `json:"instanceID"`
	Gateways     []gatewayValue          `json:"gateways"`
	// APIServerLost is written even when false: encodeValue keeps fields that are left out.
	APIServerLost bool `json:"apiServerLost"`
	// Epoch is, too.
	Epoch uint64 `json:"epoch"`
	// AdmissionsEpoch is the Epoch of the last leader that reads admissions. It is no flag, because
	// a leader of an earlier release keeps the fields that it does not know.
	AdmissionsEpoch uint64 `json:"admissionsEpoch,omitempty"`
	// ExportRulesEpoch is the same for export rules.
	ExportRulesEpoch uint64 `json:"exportRulesEpoch,omitempty"`
	// RemovalsEpoch is the same for removals.
	RemovalsEpoch uint64 `json:"removalsEpoch,omitempty"`
	// CharterEpoch is the same for the charter.
	CharterEpoch uint64 `json:"charterEpoch,omitempty"`
	// PromotionsEpoch is the same for the counter of promotions.
	PromotionsEpoch uint64 `json:"promotionsEpoch,omitempty"`
	// MovesEpoch is the same for planned moves and holds.
	MovesEpoch uint64 `json:"movesEpoch,omitempty"`
	// SessionsEpoch is the same for declared reads and sessions.
	SessionsEpoch uint64 `json:"sessionsEpoch,omitempty"`
	// CookiesEpoch is the same for the attributes of a session's cookie.
	CookiesEpoch uint64 `json:"cookiesEpoch,omitempty"`
	// NearEpoch is the same for the services that a policy keeps together.
	NearEpoch uint64 `json:"nearEpoch,omitempty"`
	// FencesEpoch is the same for fences.
	FencesEpoch *uint64 `json:"fencesEpoch,omitempty"`
	// PodFaultsEpoch is the same for drills' faults at pods.
	PodFaultsEpoch *uint64 `json:"podFaultsEpoch,omitempty"`
	// DrillChecksEpoch is the same for drills' checks.
	DrillChecksEpoch *uint64 `json:"drillChecksEpoch,omitempty"`
	// TransitEpoch is the same for a cluster that relays tunnels.
	TransitEpoch *uint64 `json:"transitEpoch,omitempty"`
	// LeaseLostEpoch is the same for a leader that has lost only its Lease.
	LeaseLostEpoch *uint64 `json:"leaseLostEpoch,omitempty"`
	// Trust is a rotation.Statement, and TrustEpoch the Epoch of the leader that has written it.
	Trust      json.RawMessage `json:"trust,omitempty"`
	TrustEpoch uint64          `json:"trustEpoch,omitempty"`
}

type gatewayValue struct {
	Instance string          `json:"instance"`
	Address  string          `json:"address"`
	SecondIP string          `json:"secondIP,omitempty"`
	Zone     federation.Zone `json:"zone,omitempty"`
}

func memberToValue(m federation.Member) memberValue {
	v := memberValue{
		header: header{schemaVersion}, Region: m.Region, Zone: m.Zone, Jurisdiction: m.Jurisdiction, TrustDomain: m.TrustDomain,
		InstanceID: m.InstanceID, Gateways: []gatewayValue{}, APIServerLost: m.APIServerLost, Epoch: m.Epoch,
	}
	if m.ReadsExportRules {
		v.ExportRulesEpoch = m.Epoch
	}
	if m.Trust != "" {
		v.Trust, v.TrustEpoch = json.RawMessage(m.Trust), m.Epoch
	}
	if m.ReadsAdmissions {
		v.AdmissionsEpoch = m.Epoch
	}
	if m.ReadsCharter {
		v.CharterEpoch = m.Epoch
	}
	if m.ReadsPromotions {
		v.PromotionsEpoch = m.Epoch
	}
	if m.ReadsMoves {
		v.MovesEpoch = m.Epoch
	}
	if m.ReadsSessions {
		v.SessionsEpoch = m.Epoch
	}
	if m.ReadsCookieAttributes {
		v.CookiesEpoch = m.Epoch
	}
	if m.ReadsNear {
		v.NearEpoch = m.Epoch
	}
	if m.ReadsRemovals {
		v.RemovalsEpoch = m.Epoch
	}
	for _, g := range m.Gateways {
		v.Gateways = append(v.Gateways, gatewayValue(g))
	}
	return v
}

// EncodeMember encodes a registration over old, the value that its key holds.
func EncodeMember(m federation.Member, old []byte) ([]byte, error) {
	v := memberToValue(m)
	epochIf := func(on bool, field string) *uint64 {
		switch {
		case on:
			return &m.Epoch
		case bytes.Contains(old, []byte(`"`+field+`"`)): // it can end within one epoch, and a field that is left out would stay
			return new(uint64)
		}
		return nil
	}
	v.FencesEpoch, v.PodFaultsEpoch, v.TransitEpoch = epochIf(m.Fences, "fencesEpoch"), epochIf(m.PodFaults, "podFaultsEpoch"), epochIf(m.Transit, "transitEpoch")
	v.DrillChecksEpoch = epochIf(m.DrillChecks, "drillChecksEpoch")
	v.LeaseLostEpoch = epochIf(m.LeaseLost, "leaseLostEpoch")
	return encodeValue(v, old)
}

// UnverifiedTrust returns the statement in a registration whose signature has not been verified.
func UnverifiedTrust(data []byte) string {
	var v memberValue
	if decodeValue(data, &v) != nil {
		return ""
	}
	return string(v.Trust)
}

// DecodeMember decodes a registration.
func DecodeMember(r Ref, data []byte) (federation.Member, error) {
	var v memberValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Member{}, err
	}
	if v.InstanceID == "" {
		return federation.Member{}, errors.New("member without instanceID")
	}
	if len(v.Gateways) > federation.MaxGatewaysPerCluster {
		v.Gateways = v.Gateways[:federation.MaxGatewaysPerCluster]
	}
	m := federation.Member{
		Name: r.Cluster, Region: v.Region, Zone: v.Zone, Jurisdiction: v.Jurisdiction,
		TrustDomain: v.TrustDomain, InstanceID: v.InstanceID, APIServerLost: v.APIServerLost, Epoch: v.Epoch,
		ReadsAdmissions:  v.Epoch != 0 && v.AdmissionsEpoch == v.Epoch,
		ReadsExportRules: v.Epoch != 0 && v.ExportRulesEpoch == v.Epoch,
		ReadsMoves:       v.Epoch != 0 && v.MovesEpoch == v.Epoch,
		ReadsSessions:    v.Epoch != 0 && v.SessionsEpoch == v.Epoch,
		ReadsNear:        v.Epoch != 0 && v.NearEpoch == v.Epoch,
		ReadsCharter:     v.Epoch != 0 && v.CharterEpoch == v.Epoch,
		ReadsPromotions:  v.Epoch != 0 && v.PromotionsEpoch == v.Epoch,
		Fences:           v.Epoch != 0 && v.FencesEpoch != nil && *v.FencesEpoch == v.Epoch,
		DrillChecks:      v.Epoch != 0 && v.DrillChecksEpoch != nil && *v.DrillChecksEpoch == v.Epoch,
		PodFaults:        v.Epoch != 0 && v.PodFaultsEpoch != nil && *v.PodFaultsEpoch == v.Epoch,
		Transit:          v.Epoch != 0 && v.TransitEpoch != nil && *v.TransitEpoch == v.Epoch,
		LeaseLost:        v.Epoch != 0 && v.LeaseLostEpoch != nil && *v.LeaseLostEpoch == v.Epoch,
		ReadsRemovals:    v.Epoch != 0 && v.RemovalsEpoch == v.Epoch,

		ReadsCookieAttributes: v.Epoch != 0 && v.CookiesEpoch == v.Epoch,
	}
	if v.TrustEpoch == v.Epoch {
		m.Trust = string(v.Trust)
	}
	for _, g := range v.Gateways {
		m.Gateways = append(m.Gateways, federation.GatewayAddress(g))
	}
	return m, nil
}
