// Package limits bounds the calls that peers have at this cluster's pods.
//
// It owns the counters, and hands out one Ticket for all of them. It leaves to gateway/rules whether a call is allowed.
//
// Any goroutine may use Limits. A Ticket has one user at a time.
//
// Invariants:
//  1. A refused call holds nothing, and Release gives back exactly what Take has taken.
package limits

import (
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/admission/share"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Config bounds the streams in all, of one calling cluster, and to one service port.
type Config struct{ All, PerPeer, PerService int }

// Limits counts the calls.
type Limits struct {
	cfg      Config
	room     *admission.Room
	recorder *telemetry.Recorder

	peers    *admission.Limit[federation.ClusterName]
	services *admission.Limit[federation.ServicePort]
	reaching *admission.Limit[federation.ServicePort] // those that no pod has taken yet
	shares   share.Counts                             // of each service, in all and by the calling cluster
	all      atomic.Int32
}

// New counts nothing yet. room may be nil.
func New(cfg Config, room *admission.Room, recorder *telemetry.Recorder) *Limits {
	return &Limits{cfg: cfg, room: room, recorder: recorder,
		peers:    admission.NewLimit[federation.ClusterName](cfg.All, cfg.PerPeer),
		services: admission.NewLimit[federation.ServicePort](cfg.All, cfg.PerService),
		reaching: admission.NewLimit[federation.ServicePort](cfg.All, cfg.All),
	}
}

// Ticket is what one call has taken. The zero value holds nothing.
type Ticket struct {
	limits *Limits
	port   federation.ServicePort
	caller federation.ClusterName
	// all and from are the keys of the service's shares: in all, and of the caller.
	all, from share.Key

	stream, service, reaching, memory bool
}

// Take counts a call, or returns the reason to refuse it. most bounds the port's connections to pods; 0 is no bound.
func (l *Limits) Take(port federation.ServicePort, caller federation.ClusterName, most uint32) (Ticket, tunnel.Reason) {
	key := share.KeyOf(port.Service)
	t := Ticket{limits: l, port: port, caller: caller, all: key, from: key.From(caller)}
	t.stream = t.takeStream()
	t.service = t.stream && l.services.Take(port)
	t.reaching = t.service && l.reaching.TakeIf(port, func(n int) bool { return most == 0 || n+l.recorder.Ports().Held(port) < int(most) })
	if t.memory = t.reaching && l.takeMemory(port.Service); t.memory {
		return t, 0
	}
	reason := tunnel.Full
	if t.service && !t.reaching {
		reason = tunnel.Overloaded
	}
	t.Release()
	return Ticket{}, reason
}

// Reached says that a pod has taken the call, and the recorder counts it from now on.
func (t *Ticket) Reached() {
	if t.reaching {
		t.reaching = false
		t.limits.reaching.Give(t.port)
	}
}

// Release gives everything back. A second call does nothing.
func (t *Ticket) Release() {
	t.Reached()
	if t.memory {
		t.limits.room.GiveFor(t.port.Service)
	}
	if t.service {
		t.limits.services.Give(t.port)
	}
	if t.stream {
		t.addShares(-1)
		t.limits.peers.Give(t.caller)
	}
	*t = Ticket{}
}

// takeStream counts a stream, if its service is within its share of all streams and of the caller's.
func (t *Ticket) takeStream() bool {
	l, fits := t.limits, true
	taken := l.peers.TakeIf(t.caller, func(used int) bool {
		fits = l.shares.Held(t.from).Fits(l.cfg.PerPeer-used) && l.shares.Held(t.all).Fits(l.cfg.All-int(l.all.Load()))
		return fits
	})
	if taken {
		t.addShares(1)
	} else if !fits {
		l.recorder.OverShare(t.port.Service)
	}
	return taken
}

func (t *Ticket) addShares(n int32) {
	t.limits.shares.Add(t.all, n)
	t.limits.shares.Add(t.from, n)
	t.limits.all.Add(n)
}

func (l *Limits) takeMemory(service federation.ServiceName) bool {
	refusal := l.room.TakeFor(service)
	if refusal == admission.NoShare {
		l.recorder.OverShare(service)
	}
	return refusal == ""
}

// InUse is the number of tickets.
func (l *Limits) InUse() int { return l.peers.InUse() }

// Ping returns unless a lock is stuck.
func (l *Limits) Ping() {
	l.peers.InUse()
	l.services.InUse()
	l.reaching.InUse()
}
