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
	// Level counts only while LevelEpoch is the Epoch: a stored value may have kept both fields from an earlier leader.
	Level      federation.Level `json:"level,omitempty"`
	LevelEpoch uint64           `json:"levelEpoch,omitempty"`
	// TransitEpoch is the Epoch while the cluster relays tunnels.
	TransitEpoch *uint64 `json:"transitEpoch,omitempty"`
	// LeaseLostEpoch is the same for a leader that has lost only its Lease.
	LeaseLostEpoch *uint64 `json:"leaseLostEpoch,omitempty"`
	// Trust is a rotation.Statement, and TrustEpoch the Epoch of the leader that has written it.
	Trust      json.RawMessage `json:"trust,omitempty"`
	TrustEpoch uint64          `json:"trustEpoch,omitempty"`
	// Restored is left out by a writer that has none, so the stored one stays.
	Restored string `json:"restored,omitempty"`
	// WrittenBackFrom stays in the same way. See MarkWrittenBack.
	WrittenBackFrom uint64 `json:"writtenBackFrom,omitempty"`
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
		InstanceID: m.InstanceID, Gateways: []gatewayValue{}, APIServerLost: m.APIServerLost, Epoch: m.Epoch, Restored: m.Restored,
	}
	if m.Level != 0 {
		v.Level, v.LevelEpoch = m.Level, m.Epoch
	}
	if m.Trust != "" {
		v.Trust, v.TrustEpoch = json.RawMessage(m.Trust), m.Epoch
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
	v.TransitEpoch, v.LeaseLostEpoch = epochIf(m.Transit, "transitEpoch"), epochIf(m.LeaseLost, "leaseLostEpoch")
	return encodeValue(v, old)
}

// MarkRestored returns a stored registration without its signature, and with another federation.Member.Restored.
func MarkRestored(old []byte, mark string) ([]byte, error) {
	return encodeValue(map[string]string{"restored": mark}, old)
}

// MarkWrittenBack returns a stored registration without its signature, and with the revision up to which its
// cluster knew the store before the accepted one.
func MarkWrittenBack(old []byte, revision uint64) ([]byte, error) {
	return encodeValue(map[string]uint64{"writtenBackFrom": revision}, old)
}

// WrittenBackFrom returns that revision, or 0 if the registration has none. It verifies no signature.
func WrittenBackFrom(data []byte) uint64 {
	var v memberValue
	if decodeValue(data, &v) != nil {
		return 0
	}
	return v.WrittenBackFrom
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
		TrustDomain: v.TrustDomain, InstanceID: v.InstanceID, APIServerLost: v.APIServerLost, Epoch: v.Epoch, Restored: short(v.Restored),
		Transit:   v.Epoch != 0 && v.TransitEpoch != nil && *v.TransitEpoch == v.Epoch,
		LeaseLost: v.Epoch != 0 && v.LeaseLostEpoch != nil && *v.LeaseLostEpoch == v.Epoch,
	}
	if v.LevelEpoch == v.Epoch {
		m.Level = v.Level
	}
	if v.TrustEpoch == v.Epoch {
		m.Trust = string(v.Trust)
	}
	for _, g := range v.Gateways {
		m.Gateways = append(m.Gateways, federation.GatewayAddress(g))
	}
	return m, nil
}
