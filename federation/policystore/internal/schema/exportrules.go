package schema

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
)

// ExportRules is the kind of the key policies/<author>/exporters. It lies among the author's policies so
// that every author's role in the store covers it already. No policy has a key of that length.
const ExportRules Kind = "exporters"

type exportRulesValue struct {
	header
	Rules []exportRuleValue `json:"rules"`
}

type exportRuleValue struct {
	Namespace string                   `json:"namespace"`
	Clusters  []federation.ClusterName `json:"clusters"`
}

// EncodeExportRules encodes an author's rules over old, the value that their key holds.
func EncodeExportRules(r federation.ExportRules, old []byte) ([]byte, error) {
	v := exportRulesValue{header: header{schemaVersion}}
	for _, rule := range r.Rules {
		v.Rules = append(v.Rules, exportRuleValue(rule))
	}
	return encodeValue(v, old)
}

// DecodeExportRules decodes and validates an author's rules.
func DecodeExportRules(at Ref, data []byte) (federation.ExportRules, error) {
	var v exportRulesValue
	if err := decodeValue(data, &v); err != nil {
		return federation.ExportRules{}, err
	}
	r := federation.ExportRules{Author: at.Cluster}
	for _, rule := range v.Rules {
		r.Rules = append(r.Rules, federation.ExportRule(rule))
	}
	if err := r.Validate(); err != nil {
		return r, fmt.Errorf("export rules: %w", err)
	}
	return r, nil
}
