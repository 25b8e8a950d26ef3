package federation

import (
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Setting names a part of Rules that a service inherits as a whole. The fields of Rules that have the same tag `setting`
// are one setting. The names are those of spec.reset, and are stored.
type Setting string

// The settings that code refers to by name.
const (
	// SettingOrder is where traffic goes: the order or the weights, callers, unlisted and the active cluster.
	SettingOrder           Setting = "order"
	SettingFailback        Setting = "failback"
	SettingNear            Setting = "near"
	SettingOnPartition     Setting = "onPartition"
	SettingMaxRecordAge    Setting = "maxRecordAge"
	SettingMaxAddedLatency Setting = "maxAddedLatency"
	SettingThreshold       Setting = "spill.threshold"
	SettingFloor           Setting = "spill.floor"
	SettingDegraded        Setting = "degraded"
	SettingAvailability    Setting = "objectives.availability"
	SettingLatencyP99      Setting = "objectives.latencyP99"
	SettingFailureCodes    Setting = "failureCodes"
	SettingTimeout         Setting = "http.timeout"
	SettingPerTryTimeout   Setting = "http.perTryTimeout"
	SettingRetries         Setting = "http.retries"
	SettingReads           Setting = "http.reads"
)

// CallSettings are the settings that gateways apply to a service's calls. Rules, routing decisions and routes embed them,
// so a new field reaches the route table by itself.
type CallSettings struct {
	// Priority says who is served where nothing has headroom, and how connections share bandwidth. Empty is PriorityNormal.
	Priority Priority `setting:"priority"`
	// HTTP holds the timeouts and retries of requests, on ports that carry HTTP.
	HTTP HTTPPolicy `json:",omitzero"`
	// SilenceTimeout is how long open connections outlive a silent path; 0 is DefaultSilenceTimeout.
	SilenceTimeout time.Duration `json:",omitempty" setting:"silenceTimeout"`
	// FailureCodes are further HTTP statuses that count as failures when clusters are compared.
	FailureCodes []int `json:",omitempty" setting:"failureCodes"`
	// ConnectionDrain is how long connections stay at a cluster that new ones no longer go to.
	ConnectionDrain ConnectionDrain `json:",omitempty" setting:"connectionDrain"`
}

// Equal says whether all fields are equal.
func (s *CallSettings) Equal(o *CallSettings) bool {
	return s.Priority == o.Priority && s.HTTP.Equal(o.HTTP) && s.SilenceTimeout == o.SilenceTimeout &&
		slices.Equal(s.FailureCodes, o.FailureCodes) && s.ConnectionDrain == o.ConnectionDrain
}

// settingFields locates the fields of one setting in Rules.
type settingFields struct {
	name  Setting
	paths [][]int
}

// settings are in the order of their first fields.
var settings = appendSettings(nil, reflect.TypeFor[Rules](), nil)

func appendSettings(all []settingFields, within reflect.Type, at []int) []settingFields {
	for field := range within.Fields() {
		name, path := Setting(field.Tag.Get("setting")), slices.Concat(at, field.Index)
		switch i := slices.IndexFunc(all, func(s settingFields) bool { return s.name == name }); {
		case name == "-":
		case name == "" && field.Type.Kind() == reflect.Struct:
			all = appendSettings(all, field.Type, path)
		case name == "":
			panic(fmt.Sprintf("%s.%s needs the tag setting", within, field.Name))
		case i >= 0:
			all[i].paths = append(all[i].paths, path)
		default:
			all = append(all, settingFields{name, [][]int{path}})
		}
	}
	return all
}

// Settings yields every setting.
func Settings() iter.Seq[Setting] {
	return func(yield func(Setting) bool) {
		for i := 0; i < len(settings) && yield(settings[i].name); i++ { //nolint:revive // the condition does the work
		}
	}
}

// fields has no path for a name that a later release has added.
func (s Setting) fields() settingFields {
	if i := slices.IndexFunc(settings, func(f settingFields) bool { return f.name == s }); i >= 0 {
		return settings[i]
	}
	return settingFields{}
}

// Known says whether s is one of Settings.
func (s Setting) Known() bool { return len(s.fields().paths) > 0 }

func (f settingFields) isSet(r *Rules) bool {
	switch {
	case slices.Contains(r.Reset, f.name):
		return true
	case f.name == SettingOnPartition: // stored policies may have a Demote that the API server wrote as a default
		return r.OnPartition.Or() != PartitionDemote
	}
	rules := reflect.ValueOf(r).Elem()
	for _, path := range f.paths {
		if v := rules.FieldByIndex(path); !v.IsZero() && (v.Kind() != reflect.Slice || v.Len() > 0) {
			return true
		}
	}
	return false
}

func (f settingFields) copy(to, from *Rules) {
	for _, path := range f.paths {
		reflect.ValueOf(to).Elem().FieldByIndex(path).Set(reflect.ValueOf(from).Elem().FieldByIndex(path))
	}
}

// Sets says whether the rules give a setting a value, or reset it. A service inherits the others from broader policies.
func (r *Rules) Sets(s Setting) bool { return s.fields().isSet(r) }

// Take replaces one setting by its value in other rules.
func (r *Rules) Take(s Setting, from *Rules) { s.fields().copy(r, from) }

// Only returns rules with the value of one setting, and defaults otherwise.
func (r *Rules) Only(s Setting) (out Rules) {
	out.Take(s, r)
	return out
}

// Describe gives the value of one setting in words.
func (r *Rules) Describe(s Setting) string {
	return cmp.Or(strings.Join(r.Only(s).Words(), "; "), "the default")
}

// Override replaces each setting that narrower sets.
func (r *Rules) Override(narrower *Rules) {
	for _, f := range settings {
		if f.isSet(narrower) {
			f.copy(r, narrower)
		}
	}
}

func (r *Rules) setsSame(o *Rules) bool {
	return !slices.ContainsFunc(settings, func(f settingFields) bool { return f.isSet(r) != f.isSet(o) })
}

// KeepImplicit takes an object's `onPartition: Demote` for unset if the policy's stored version does. Stored objects may have
// that value from a default of the API server, and it stays through all edits.
func (r *Rules) KeepImplicit(stored *Rules) {
	if r.OnPartition == PartitionDemote && stored.OnPartition == PartitionDemote && !stored.Sets(SettingOnPartition) {
		r.Reset = orNil(slices.DeleteFunc(slices.Clone(r.Reset), func(s Setting) bool { return s == SettingOnPartition }))
	}
}
