package schema

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
)

// httpValue is a federation.HTTPPolicy. Durations are Go durations; "" is none.
type httpValue struct {
	Timeout       string        `json:"timeout,omitempty"`
	PerTryTimeout string        `json:"perTryTimeout,omitempty"`
	Retries       *retriesValue `json:"retries,omitempty"`
	Reads         []readValue   `json:"reads,omitempty"`
	Session       sessionValue  `json:"session,omitzero"`
}

type readValue struct {
	Service string `json:"service,omitempty"`
	Method  string `json:"method,omitempty"`
	Path    string `json:"path,omitempty"`
	Prefix  bool   `json:"prefix,omitempty"`
}

type sessionValue struct {
	Header string `json:"header,omitempty"`
	Cookie string `json:"cookie,omitempty"`

	Secure      bool   `json:"secure,omitempty"`
	SameSite    string `json:"sameSite,omitempty"`
	Partitioned bool   `json:"partitioned,omitempty"`
}

// retriesValue has the author's defaults filled in: an absent field is zero, not a default.
type retriesValue struct {
	Attempts int    `json:"attempts"`
	Codes    []int  `json:"codes,omitempty"`
	Backoff  string `json:"backoff,omitempty"`
}

// httpToValue is nil for the zero policy, so that a policy without one keeps its bytes, and
// with them its signature and revision.
func httpToValue(p federation.HTTPPolicy) *httpValue {
	if p == (federation.HTTPPolicy{}) {
		return nil
	}
	v := &httpValue{Timeout: durationText(p.Timeout), PerTryTimeout: durationText(p.PerTryTimeout), Session: sessionValue(p.Session)}
	for _, read := range p.Reads.All() {
		v.Reads = append(v.Reads, readValue(read))
	}
	if r := p.Retries; r != nil {
		v.Retries = &retriesValue{Attempts: r.Attempts, Codes: r.Codes, Backoff: durationText(r.Backoff)}
	}
	return v
}

func (v *httpValue) into(p *federation.HTTPPolicy) error {
	if v == nil {
		return nil
	}
	var reads []federation.HTTPRead
	for _, read := range v.Reads {
		reads = append(reads, federation.HTTPRead(read))
	}
	p.Reads, p.Session = federation.ReadsOf(reads), federation.HTTPSession(v.Session)
	var faults [3]error
	p.Timeout, faults[0] = positive(v.Timeout)
	p.PerTryTimeout, faults[1] = positive(v.PerTryTimeout)
	if r := v.Retries; r != nil {
		p.Retries = &federation.HTTPRetries{Attempts: r.Attempts, Codes: r.Codes}
		p.Retries.Backoff, faults[2] = positive(r.Backoff)
	}
	if err := errors.Join(faults[:]...); err != nil {
		return fmt.Errorf("policy's http: %w", err)
	}
	return nil
}
