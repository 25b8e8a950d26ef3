package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

type exportValue struct {
	header
	Order     uint64      `json:"order"`
	Ports     []portValue `json:"ports"`
	EarlyData bool        `json:"earlyData"`
	Headless  bool        `json:"headless"`
	// Created is in seconds since 1970; never changed once written, so it may be left out.
	Created int64 `json:"created,omitempty"`
	// Labels are at most federation.MaxExportLabels.
	Labels map[string]string `json:"labels"`
	// KeptLabels are in some stored values. They are written as null.
	KeptLabels []keptLabelsValue `json:"keptLabels"`
	// Residency is a residencyValue, read as that of a policy; null is none.
	Residency json.RawMessage `json:"residency"`
	serviceValue
	accessValue
}

// keptLabelsValue has labels of another cluster's export, by which a residency rule selects the service.
type keptLabelsValue struct {
	Cluster federation.ClusterName `json:"cluster"`
	Order   uint64                 `json:"order"`
	Labels  map[string]string      `json:"labels"`
}

type portValue struct {
	Name        string              `json:"name"`
	Port        uint16              `json:"port"`
	Protocol    federation.Protocol `json:"protocol"`
	AppProtocol string              `json:"appProtocol"`
}

func exportToValue(e federation.Export) exportValue {
	v := exportValue{header: header{schemaVersion}, Order: e.Order, Ports: []portValue{}, EarlyData: e.EarlyData, Headless: e.Headless, Labels: e.Labels, Residency: exportResidencyToValue(e.Residency, e.Fence)}
	v.serviceValue = serviceToValue(e)
	v.Audience = (*audienceValue)(e.Audience)
	if !e.Created.IsZero() {
		v.Created = e.Created.Unix()
	}
	for _, p := range e.Ports {
		v.Ports = append(v.Ports, portValue(p))
	}
	return v
}

// EncodeExport encodes an export over old, the value that its key holds.
func EncodeExport(e federation.Export, old []byte) ([]byte, error) {
	return encodeValue(exportToValue(e), old)
}

// DecodeExport decodes an export.
func DecodeExport(r Ref, data []byte) (federation.Export, error) {
	var v exportValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Export{}, err
	}
	if v.Order == 0 || v.Order > MaxOrder {
		return federation.Export{}, errors.New("export with a missing or invalid order")
	}
	e := federation.Export{
		Cluster: r.Cluster, Service: federation.ServiceName{Namespace: r.Namespace, Name: r.Name},
		Order: v.Order, EarlyData: v.EarlyData, Headless: v.Headless, Labels: v.Labels,
	}
	for _, k := range v.KeptLabels[:min(len(v.KeptLabels), federation.MaxResidencyCopies)] {
		e.Kept = append(e.Kept, federation.ResidencyCopy{Labels: k.Labels, Labelled: k.Cluster, LabelledOrder: k.Order})
	}
	e.Residency, e.Fence = readExportResidency(v.Residency)
	if e.Residency.MaxPolicyAge > 0 { // no export of this version has one, and tables count its age for policies alone
		e.Residency = federation.ClosedResidency()
	}
	if len(v.Labels) > federation.MaxExportLabels {
		return e, fmt.Errorf("export with %d labels, at most %d are allowed", len(v.Labels), federation.MaxExportLabels)
	}
	if v.Created > 0 {
		e.Created = time.Unix(v.Created, 0).UTC()
	}
	for _, p := range v.Ports {
		e.Ports = append(e.Ports, federation.ExportedPort(p))
	}
	e.Audience = v.readAudience()
	v.into(&e)
	return e, nil
}
