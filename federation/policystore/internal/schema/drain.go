package schema

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
)

// drainValue is a drain that a cluster asked for: drains/<cluster>/<name>.
type drainValue struct {
	header
	Region  federation.Region      `json:"region"`
	Cluster federation.ClusterName `json:"cluster"`
	// Service is "namespace/name"; "" is all.
	Service string `json:"service"`
	// For is a Go duration; "" is until it is undone.
	For string `json:"for"`
	By  string `json:"by"`
	Why string `json:"why"`
	// Zone leaves Region and Cluster empty. It counts only then: a stored value may have kept it
	// from an earlier drain of the same name.
	Zone *zoneValue `json:"zone,omitempty"`
	// Options is left out until one is set.
	Options *drainOptions `json:"options,omitempty"`
}

// drainOptions has Go durations.
type drainOptions struct {
	Except     federation.ServiceSet `json:"except,omitempty"`
	Ramp       string                `json:"ramp,omitempty"`
	ReturnRamp string                `json:"returnRamp,omitempty"`
	CloseAfter string                `json:"closeAfter,omitempty"`
}

type zoneValue struct {
	Name    federation.Zone        `json:"name"`
	Cluster federation.ClusterName `json:"cluster"`
}

func drainToValue(d federation.Drain) drainValue {
	v := drainValue{header: header{schemaVersion}, Region: d.Region, Cluster: d.Cluster, For: durationText(d.For), By: d.By, Why: d.Why}
	if d.Zone != "" {
		v.Cluster, v.Zone = "", &zoneValue{Name: d.Zone, Cluster: d.Cluster}
	}
	if d.Service != (federation.ServiceName{}) {
		v.Service = d.Service.String()
	}
	return v
}

// EncodeDrain encodes a drain over old, the value that its key holds.
func EncodeDrain(d federation.Drain, old []byte) ([]byte, error) {
	v, options := drainToValue(d), drainOptions{d.Except, durationText(d.Ramp), durationText(d.ReturnRamp), durationText(d.CloseAfter)}
	if options != (drainOptions{}) || bytes.Contains(old, []byte(`"options"`)) { // a field that is left out keeps its old value
		v.Options = &options
	}
	return encodeValue(v, old)
}

// DecodeDrain decodes and validates a drain that was written at a revision.
func DecodeDrain(at Ref, data []byte, revision uint64) (federation.Drain, error) {
	var v drainValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Drain{}, err
	}
	d := federation.Drain{
		ID: federation.PolicyID{Origin: at.Cluster, Name: at.Name}, Region: v.Region, Cluster: v.Cluster, By: v.By, Why: v.Why, Revision: revision,
	}
	if v.Zone != nil && v.Region == "" && v.Cluster == "" {
		d.Zone, d.Cluster = v.Zone.Name, v.Zone.Cluster
	}
	var faults [5]error
	if o := v.Options; o != nil {
		d.Except = o.Except
		d.Ramp, faults[2] = positive(o.Ramp)
		d.ReturnRamp, faults[3] = positive(o.ReturnRamp)
		d.CloseAfter, faults[4] = positive(o.CloseAfter)
	}
	if v.Service != "" {
		d.Service, faults[0] = federation.ParseServiceName(v.Service)
	}
	d.For, faults[1] = positive(v.For)
	if err := errors.Join(faults[:]...); err != nil {
		return d, fmt.Errorf("drain: %w", err)
	}
	return d, d.Validate()
}
