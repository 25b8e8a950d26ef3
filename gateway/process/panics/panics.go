// Package panics turns a panic in a parser or a matcher into an error of the one connection or request that it works on.
//
// It owns the count of such panics, and their stacks in the log. Both are the process's, as a crash would be, so
// that parsers need no dependencies. It leaves ending the connection to the caller's usual handling of bad input.
//
// Any goroutine may call it.
//
// Invariants:
//  1. Recover is deferred only around code that holds no lock, and changes nothing, that other connections use.
//     Any other panic ends the process, because shared state may be damaged.
//  2. Without a panic, nothing here allocates or locks.
package panics

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Site is a kind of code whose panics are contained.
type Site uint8

// The sites.
const (
	Handshake Site = iota // ClientHellos and PROXY protocol headers
	Tunnel                // the payloads of a tunnel's HELLO and OPEN
	HTTP1
	HTTP2
	Route  // a route's matches and filters
	Access // access rules
	sites
)

func (s Site) String() string {
	return [...]string{"handshake", "tunnel", "http1", "http2", "route", "access"}[s]
}

// ErrPanic stands for a panic. Clients may see it, so it says nothing of the cause.
var ErrPanic = errors.New("a bug in the gateway has ended this call: its log has the stack")

// logInterval spaces one site's stacks in the log. A client can repeat the input that causes them.
const logInterval = 10 * time.Second

var process struct {
	log   atomic.Pointer[slog.Logger]
	sites [sites]struct {
		panics atomic.Uint64
		logged atomic.Pointer[time.Time]
		armed  atomic.Bool
	}
}

// ReportTo says where panics are shown from now on. Until then none is contained, so the parsers' fuzzers still find them.
func ReportTo(log *slog.Logger, metrics prometheus.Registerer) {
	process.log.Store(log)
	metrics.MustRegister(collector{prometheus.NewDesc("causeway_gateway_panics_total",
		"Panics from which the gateway recovered, each affecting only one connection or request, by the part of the code. The log has the stack trace.", []string{"site"}, nil)})
}

type collector struct{ desc *prometheus.Desc }

func (c collector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	for s := range sites {
		ch <- prometheus.MustNewConstMetric(c.desc, prometheus.CounterValue, float64(process.sites[s].panics.Load()), s.String())
	}
}

// Recover is deferred. After a panic it sets *err to ErrPanic.
func Recover(s Site, err *error) {
	if value := recover(); value != nil {
		report(s, value)
		*err = ErrPanic
	}
}

// Do calls f, and returns ErrPanic if that panics.
func Do(s Site, f func()) (err error) {
	defer Recover(s, &err)
	Failpoint(s)
	f()
	return nil
}

func report(s Site, value any) {
	log := process.log.Load()
	if _, is := value.(fatal); is || log == nil {
		panic(value)
	}
	site := &process.sites[s]
	site.panics.Add(1)
	if last := site.logged.Load(); (last == nil || time.Since(*last) >= logInterval) && site.logged.CompareAndSwap(last, new(time.Now())) {
		log.Error("contained a panic: report this bug", "site", s.String(), "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	}
}

// fatal is a panic that Recover passes on.
type fatal string

// Never is deferred where contained code calls code with shared state, whose panics must end the process.
func Never() {
	if value := recover(); value != nil {
		panic(fatal(fmt.Sprint(value)))
	}
}

// Inject makes a site's next Failpoint panic. Only tests call it.
func Inject(s Site) {
	process.sites[s].logged.Store(nil)
	process.sites[s].armed.Store(true)
}

// Failpoint panics once after each Inject.
func Failpoint(s Site) {
	if armed := &process.sites[s].armed; armed.Load() && armed.Swap(false) {
		panic("injected by a test")
	}
}
