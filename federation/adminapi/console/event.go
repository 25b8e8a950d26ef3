package console

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// maxEvents bounds the events that are kept, and those in one answer.
	maxEvents = 500
	// maxNames bounds the services that one event links to.
	maxNames = 4
	// sameIncident is how close in time like events must be to be shown as one.
	sameIncident = 5 * time.Second
)

type eventKind string

const (
	kindFailover eventKind = "failover"
	kindCluster  eventKind = "cluster"
	kindDrain    eventKind = "drain"
	kindRollout  eventKind = "rollout"
	kindDrill    eventKind = "drill"
	kindHold     eventKind = "hold"
)

// tone chooses an event's symbol and colour.
type tone = explain.Tone

const (
	toneNone = explain.ToneNone
	toneGood = explain.ToneGood
	toneInfo = explain.ToneInfo
	toneWarn = explain.ToneWarn
	toneBad  = explain.ToneBad
)

// event is one entry of the timeline.
type event struct {
	At     time.Time `json:"at"`
	Kind   eventKind `json:"kind"`
	Tone   tone      `json:"tone"`
	Title  string    `json:"title"`
	Detail string    `json:"detail"`
	// Earlier says that it was in force already at At, and that this leader has not seen it begin.
	Earlier bool `json:"earlier,omitempty"`
	// Services and Drill are what the entry links to; MoreServices counts those left out.
	Services     []string `json:"services,omitempty"`
	MoreServices int      `json:"moreServices,omitempty"`
	Drill        string   `json:"drill,omitempty"`
	// RecoveryMS is a failover's recovery time; 0 is unmeasured. For a drill it is that of the report. Otherwise it
	// lasts until every gateway had the new routes, and clients may have recovered sooner.
	RecoveryMS float64 `json:"recoveryMs,omitempty"`
}

// allEvents are the console's own, the engine's failovers and the store's drills, the newest first.
func (m moment) allEvents() []event {
	all := slices.Concat(m.events, m.failoverEvents(), m.drillEvents())
	slices.SortStableFunc(all, func(a, b event) int { return a.At.Compare(b.At) })
	slices.Reverse(all)
	return all
}

// naming sets the services that an event links to.
func (e event) naming(services []string) event {
	slices.Sort(services)
	services = slices.Compact(services)
	e.Services = first(services, maxNames)
	e.MoreServices = len(services) - len(e.Services)
	return e
}
