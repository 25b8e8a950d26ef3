package federation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// HTTPPolicy is how gateways treat the requests of one service. The zero value is every default.
type HTTPPolicy struct {
	// Timeout bounds a request from its head to the end of its response, over all tries. 0 is no bound.
	Timeout time.Duration `setting:"http.timeout"`
	// PerTryTimeout bounds each try, from the end of the request to the head of its response. 0 leaves
	// that to the gateway's --http-response-timeout.
	PerTryTimeout time.Duration `setting:"http.perTryTimeout"`
	// Retries is nil for DefaultHTTPRetries. Only retries that are set take a read away from the cluster that gets the writes.
	Retries *HTTPRetries `setting:"http.retries"`
	// Reads is nil if only safe methods read.
	Reads   *HTTPReads  `json:",omitempty" setting:"http.reads"`
	Session HTTPSession `json:",omitzero" setting:"http.session"`
}

// HTTPRetries says when an idempotent request is sent again. Every field holds as it is.
type HTTPRetries struct {
	// Attempts is how many retries may follow the first try; 0 is none.
	Attempts int
	// Codes are the statuses that are retried, beside broken connections and timeouts.
	Codes []int
	// Backoff is the least wait before each retry. 0 waits only before a pod is tried a second time.
	Backoff time.Duration
}

// DefaultHTTPRetries applies where a policy names no retries.
func DefaultHTTPRetries() HTTPRetries { return HTTPRetries{Attempts: 2, Codes: []int{502, 503, 504}} }

// Bounds of HTTPRetries.
const (
	MaxHTTPRetries = 10
	MinRetryCode   = 400
	MaxRetryCode   = 599
)

// EffectiveRetries returns Retries, or the defaults. The caller must not change its Codes.
func (p HTTPPolicy) EffectiveRetries() HTTPRetries {
	if p.Retries == nil {
		return sharedDefaultRetries
	}
	return *p.Retries
}

// sharedDefaultRetries saves each request an allocation.
var sharedDefaultRetries = DefaultHTTPRetries()

// Equal compares field by field, where == would compare the addresses of Retries.
func (p HTTPPolicy) Equal(o HTTPPolicy) bool {
	return p.Timeout == o.Timeout && p.PerTryTimeout == o.PerTryTimeout && p.Session == o.Session && slices.Equal(p.Reads.All(), o.Reads.All()) &&
		(p.Retries == o.Retries || p.Retries != nil && o.Retries != nil && p.Retries.equal(*o.Retries))
}

func (r HTTPRetries) equal(o HTTPRetries) bool {
	return r.Attempts == o.Attempts && r.Backoff == o.Backoff && slices.Equal(r.Codes, o.Codes)
}

// Canonical returns the one form of all policies that ask the same: codes are sorted and
// distinct, and no codes are nil.
func (p HTTPPolicy) Canonical() HTTPPolicy {
	if p.Reads = ReadsOf(p.Reads.All()); p.Retries == nil {
		return p
	}
	retries := *p.Retries
	retries.Codes = slices.Compact(slices.Sorted(slices.Values(retries.Codes)))
	p.Retries = &retries
	return p
}

// IsDefault says whether the policy asks for nothing beyond the defaults.
func (p HTTPPolicy) IsDefault() bool { return p.Canonical() == HTTPPolicy{} }

// Validate checks the bounds that gateways rely on. Admission is stricter.
func (p HTTPPolicy) Validate() error {
	retries := p.EffectiveRetries()
	switch {
	case min(p.Timeout, p.PerTryTimeout, retries.Backoff) < 0:
		return errors.New("a negative duration")
	case retries.Attempts < 0 || retries.Attempts > MaxHTTPRetries:
		return fmt.Errorf("%d retries, 0 to %d are allowed", retries.Attempts, MaxHTTPRetries)
	case len(retries.Codes) > MaxPolicyList:
		return fmt.Errorf("%d status codes, at most %d are allowed", len(retries.Codes), MaxPolicyList)
	case len(p.Reads.All()) > MaxHTTPReads:
		return fmt.Errorf("%d reads, at most %d are allowed", len(p.Reads.All()), MaxHTTPReads)
	}
	for _, read := range p.Reads.All() {
		if err := read.Validate(); err != nil {
			return err
		}
	}
	for _, code := range retries.Codes {
		if code < MinRetryCode || code > MaxRetryCode {
			return fmt.Errorf("the status code %d, %d to %d are allowed", code, MinRetryCode, MaxRetryCode)
		}
	}
	return p.Session.Validate()
}

// Words says in short phrases what the policy asks beyond the defaults.
func (p HTTPPolicy) Words() []string {
	var out []string
	if p.Timeout > 0 {
		out = append(out, "HTTP timeout "+p.Timeout.String())
	}
	if p.PerTryTimeout > 0 {
		out = append(out, "HTTP per-try timeout "+p.PerTryTimeout.String())
	}
	if retries := p.Canonical().Retries; retries != nil {
		out = append(out, "HTTP retries "+retries.String())
	}
	for _, read := range p.Reads.All() {
		out = append(out, read.String()+" only reads")
	}
	if by := p.Session.String(); by != "" {
		out = append(out, "sessions by "+by)
	}
	return out
}

// String describes the retries, such as "up to 2 on 502, 503 with backoff 100ms".
func (r HTTPRetries) String() string {
	if r.Attempts == 0 {
		return "off"
	}
	codes := make([]string, len(r.Codes))
	for i, code := range r.Codes {
		codes[i] = strconv.Itoa(code)
	}
	text := fmt.Sprintf("up to %d on %s", r.Attempts, cmp.Or(strings.Join(codes, ", "), "broken connections and timeouts only"))
	if r.Backoff > 0 {
		text += " with backoff " + r.Backoff.String()
	}
	return text
}
