package schema

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// presenceValue is a hint, not signed: it lies under presence/<cluster>, on a lease.
type presenceValue struct {
	header
	Applied uint64 `json:"applied"`
	// Calls are none while nothing is rolled out.
	Calls []callsValue `json:"calls"`
	// Drills are none while nothing is rehearsed.
	Drills []federation.DrillReading `json:"drills"`
	// DrillScopes is left out until there is one.
	DrillScopes []federation.DrillScope `json:"drillScopes,omitzero"`
	// Obstacles are none where every fault can be made, Faults while none is.
	Obstacles []federation.FaultObstacle `json:"obstacles"`
	Faults    []federation.FaultStatus   `json:"faults"`
	// Refusals are policies that the cluster does not follow. Readers from before the field
	// take it for a cluster that follows all.
	Refusals []refusalValue `json:"refusals"`
	// IgnoredRemovals is left out until there is one.
	IgnoredRemovals []federation.ClusterName `json:"ignoredRemovals,omitzero"`
	Authors         string                   `json:"authors,omitempty"`
	Locations       string                   `json:"locations,omitempty"`
	Rates           *ratesValue              `json:"rates,omitempty"`
	Moves           *federation.MoveReport   `json:"moves,omitempty"`
	// Unaccepted is left out until there is one.
	Unaccepted []federation.UnacceptedPolicy `json:"unaccepted,omitzero"`
}

type refusalValue struct {
	Origin    federation.ClusterName   `json:"origin"`
	Namespace string                   `json:"namespace"`
	Name      string                   `json:"name"`
	Reason    federation.RefusalReason `json:"reason"`
	Message   string                   `json:"message"`
}

type callsValue struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Errors is in thousandths; nil is unknown.
	Errors      *uint16 `json:"errorsPerMille,omitempty"`
	LatencyUS   int64   `json:"latencyUS,omitempty"`
	Burning     bool    `json:"burning,omitempty"`
	LoneFailure bool    `json:"loneFailure,omitempty"`
}

func presenceToValue(p federation.Presence) presenceValue {
	v := presenceValue{header: header{schemaVersion}, Applied: p.Applied, Calls: []callsValue{}, Refusals: []refusalValue{},
		Drills:    append([]federation.DrillReading{}, p.Drills[:min(len(p.Drills), federation.MaxDrillReadings)]...),
		Obstacles: append([]federation.FaultObstacle{}, boundedObstacles(p.Obstacles)...), Faults: append([]federation.FaultStatus{}, boundedFaults(p.Faults)...)}
	for _, c := range p.Calls[:min(len(p.Calls), federation.MaxPresenceCalls)] {
		one := callsValue{Namespace: c.Service.Namespace, Name: c.Service.Name, LatencyUS: c.Latency.Microseconds(), Burning: c.Burning, LoneFailure: c.LoneFailure}
		if c.Errors.Known {
			one.Errors = &c.Errors.PerMille
		}
		v.Calls = append(v.Calls, one)
	}
	for _, r := range p.Refusals[:min(len(p.Refusals), federation.MaxRefusals)] {
		v.Refusals = append(v.Refusals, refusalValue{r.Policy.Origin, r.Policy.Namespace, r.Policy.Name, r.Reason, short(r.Message)})
	}
	return v
}

// EncodePresence encodes a presence over old, the value that its key holds. Lists and texts
// are cut to the bounds that readers enforce.
func EncodePresence(p federation.Presence, old []byte) ([]byte, error) {
	v := presenceToValue(p)
	v.Authors, v.Locations = p.Authors, p.Locations
	if len(p.IgnoredRemovals) > 0 || bytes.Contains(old, []byte(`"ignoredRemovals"`)) { // a field that is left out keeps its old value
		v.IgnoredRemovals = append([]federation.ClusterName{}, p.IgnoredRemovals[:min(len(p.IgnoredRemovals), federation.MaxRefusals)]...)
	}
	if len(p.Unaccepted) > 0 || bytes.Contains(old, []byte(`"unaccepted"`)) {
		v.Unaccepted = append([]federation.UnacceptedPolicy{}, boundedUnaccepted(p.Unaccepted)...)
	}
	if len(p.DrillScopes) > 0 || bytes.Contains(old, []byte(`"drillScopes"`)) {
		v.DrillScopes = append([]federation.DrillScope{}, p.DrillScopes[:min(len(p.DrillScopes), federation.MaxDrillReadings)]...)
	}
	if p.Rates.Complete || len(p.Rates.Ports)+len(p.Rates.Pairs) > 0 || bytes.Contains(old, []byte(`"rates"`)) {
		v.Rates = ratesToValue(p.Rates)
	}
	if !reflect.ValueOf(p.Moves).IsZero() || bytes.Contains(old, []byte(`"moves"`)) {
		v.Moves = new(boundedMoves(p.Moves))
	}
	v.Rates.fitPairs(func() ([]byte, error) { return encodeValue(v, old) })
	if len(v.Unaccepted) > 0 { // they only inform, so they give way to what follows
		if _, err := encodeValue(v, old); errors.Is(err, ErrTooLarge) {
			v.Unaccepted = v.Unaccepted[:0]
		}
	}
	for readings := v.Drills; ; v.Drills = readings {
		value, err := withFewerReadings(&v.Drills, func() ([]byte, error) { return encodeValue(v, old) })
		if !errors.Is(err, ErrTooLarge) || v.Moves == nil || !shorten(v.Moves) {
			return value, err
		}
	}
}

// DecodePresence decodes a presence. It is not signed, so every figure and text is bounded.
func DecodePresence(at Ref, value []byte) (federation.Presence, error) {
	var v presenceValue
	if err := decodeValue(value, &v); err != nil {
		return federation.Presence{}, err
	}
	if len(v.Calls) > federation.MaxPresenceCalls {
		return federation.Presence{}, fmt.Errorf("presence with calls to %d services, at most %d are allowed", len(v.Calls), federation.MaxPresenceCalls)
	}
	if len(v.Drills) > federation.MaxDrillReadings {
		return federation.Presence{}, fmt.Errorf("presence with %d readings of drills, at most %d are allowed", len(v.Drills), federation.MaxDrillReadings)
	}
	if len(v.Refusals) > federation.MaxRefusals {
		return federation.Presence{}, fmt.Errorf("presence with %d refusals, at most %d are allowed", len(v.Refusals), federation.MaxRefusals)
	}
	p := federation.Presence{Cluster: at.Cluster, Applied: v.Applied, Obstacles: boundedObstacles(v.Obstacles), Faults: boundedFaults(v.Faults)}
	p.Authors, p.Locations, p.Rates = short(v.Authors), short(v.Locations), v.Rates.read()
	p.IgnoredRemovals = append(p.IgnoredRemovals, v.IgnoredRemovals[:min(len(v.IgnoredRemovals), federation.MaxRefusals)]...)
	p.Unaccepted = boundedUnaccepted(v.Unaccepted)
	for _, s := range v.DrillScopes[:min(len(v.DrillScopes), federation.MaxDrillReadings)] {
		if s.Summary != nil {
			s.Summary = new(boundedSummary(*s.Summary))
		}
		p.DrillScopes = append(p.DrillScopes, s)
	}
	if v.Moves != nil {
		p.Moves = boundedMoves(*v.Moves)
	}
	for _, r := range v.Drills {
		p.Drills = append(p.Drills, sane(r))
	}
	for _, c := range v.Calls {
		one := federation.ServiceCalls{
			Service: federation.ServiceName{Namespace: c.Namespace, Name: c.Name},
			Latency: time.Duration(min(max(0, c.LatencyUS), maxLatencyUS)) * time.Microsecond,
			Burning: c.Burning, LoneFailure: c.LoneFailure,
		}
		if c.Errors != nil {
			one.Errors = federation.Measure{Known: true, PerMille: min(*c.Errors, 1000)}
		}
		p.Calls = append(p.Calls, one)
	}
	for _, r := range v.Refusals {
		id := federation.PolicyID{Origin: r.Origin, Namespace: r.Namespace, Name: r.Name}
		p.Refusals = append(p.Refusals, federation.Refusal{Policy: id, Reason: cmp.Or(known(r.Reason, federation.RefusedNoAuthority, federation.RefusedConflict), federation.RefusedInvalid), Message: short(r.Message)})
	}
	return p, nil
}

// short is a message of at most federation.MaxRefusalText bytes, all of them valid text.
func short(text string) string {
	if len(text) > federation.MaxRefusalText {
		text = text[:federation.MaxRefusalText-len("...")] + "..."
	}
	return strings.ToValidUTF8(text, "")
}

// maxLatencyUS bounds what a cluster can claim: an hour.
const maxLatencyUS = 3_600_000_000

// maxDrillTime bounds what a cluster can claim to have measured.
const maxDrillTime = time.Hour

// sane bounds a reading that another cluster tells, unsigned, in its presence.
func sane(r federation.DrillReading) federation.DrillReading {
	for _, d := range []*time.Duration{&r.Detected, &r.Decided, &r.Active, &r.FirstSuccess, &r.Steady, &r.Latency, &r.Failback, &r.Stall} {
		*d = min(max(0, *d), maxDrillTime)
	}
	if r.Injected { // before the fault only what fails is counted
		r.Failed, r.Slow = min(r.Failed, r.Connections), min(r.Slow, r.Connections)
	}
	r.Before, r.During = r.Before[:min(len(r.Before), federation.DrillBuckets)], r.During[:min(len(r.During), federation.DrillBuckets)]
	r.Answers, r.Checks = r.Answers[:min(len(r.Answers), federation.MaxDrillAnswers)], r.Checks[:min(len(r.Checks), federation.MaxCheckedStandbys)]
	for i := range r.Checks {
		r.Checks[i].Check, r.Checks[i].Finding = short(r.Checks[i].Check), short(r.Checks[i].Finding)
	}
	return r
}

// boundedSummary bounds the times of a cluster's summary, and the count by which the coordinator waits. It drops unknown objectives.
func boundedSummary(s federation.DrillSummary) federation.DrillSummary {
	for _, d := range []*time.Duration{&s.Recovery, &s.Latency, &s.Failback} {
		*d = min(max(0, *d), maxDrillTime)
	}
	s.Measured = min(max(0, s.Measured), federation.MaxDrillPorts)
	s.Missed = slices.DeleteFunc(s.Missed, func(o federation.DrillObjective) bool {
		return known(o, federation.ObjectiveRecoveryTime, federation.ObjectiveMaxErrorRate, federation.ObjectiveLatency) == ""
	})
	return s
}

// boundedObstacles is at most federation.MaxFaultReports obstacles, with short texts.
func boundedObstacles(in []federation.FaultObstacle) []federation.FaultObstacle {
	var out []federation.FaultObstacle
	for _, o := range in[:min(len(in), federation.MaxFaultReports)] {
		o.Gateway, o.Cause = short(o.Gateway), short(o.Cause)
		out = append(out, o)
	}
	return out
}

// boundedFaults is at most federation.MaxFaultReports statuses, with short texts, and no means
// that this version does not know: a presence is not signed, and its means end up in reports.
func boundedFaults(in []federation.FaultStatus) []federation.FaultStatus {
	var out []federation.FaultStatus
	for _, s := range in[:min(len(in), federation.MaxFaultReports)] {
		s.Gateway, s.Failure = short(s.Gateway), short(s.Failure)
		s.Means = known(s.Means, append(federation.DropMeans(), federation.MeansInProcess)...)
		out = append(out, s)
	}
	return out
}
