package picker

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
)

const (
	// An endpoint's first check decides at once. After that it takes failAfter failures or passAfter passes in a row.
	// Each primary check decides at once, because a promotion waits for it.
	failAfter, passAfter = 2, 3
	// maxChecks bounds the checks under way, each of which takes a descriptor. One service has at most
	// maxServiceChecks of them, so that its hung pods do not hold up the others' checks.
	maxChecks, maxServiceChecks = 512, 128
)

// checks are the running health checks.
type checks map[federation.ServiceName]*check

// check is one export's health check.
type check struct {
	served atomic.Pointer[table.Served]
	result atomic.Pointer[checkResult] // nil before the first round
	// slowest is the longest time that a pass has taken in the latest full round.
	slowest atomic.Int64
	moved   chan struct{} // the endpoints have changed
	stop    context.CancelFunc
}

// checkResult is the outcome of one round. It is immutable.
type checkResult struct {
	table.CheckResult
	port      federation.ServicePort
	endpoints map[string]verdict // by "ip:port"
	// pods says of each IP whether an endpoint on it passes, for the service's other ports.
	pods map[string]bool
}

// verdict is the state of one endpoint.
type verdict struct {
	failing bool
	against int    // checks in a row that say otherwise
	cause   string // of the last failure
}

// Check starts and stops health checks, so that those run which served asks for. A check calls changed
// when it has a new result.
func (w *Watch) Check(served map[federation.ServicePort]table.Served, changed func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks = w.replace(w.checks, served, func(s table.Served) federation.HealthCheck { return s.Check }, changed)
	w.primaryChecks = w.replace(w.primaryChecks, served, func(s table.Served) federation.HealthCheck { return s.PrimaryCheck }, changed)
}

// replace returns the checks of one kind that served asks for, and stops the others of was.
func (w *Watch) replace(was checks, served map[federation.ServicePort]table.Served, kind func(table.Served) federation.HealthCheck, changed func()) checks {
	next := checks{}
	for port, s := range served {
		if s.Check = kind(s); s.Check.Protocol != "" && w.ctx.Err() == nil && next[port.Service] == nil {
			next[port.Service] = w.keep(was[port.Service], s, changed)
		}
	}
	for service, c := range was {
		if next[service] != c {
			c.stop()
		}
	}
	return next
}

// keep returns c with served's endpoints, or a new check if c is nil or asks something else.
func (w *Watch) keep(c *check, served table.Served, changed func()) *check {
	if c != nil {
		if old := c.served.Load(); old.Port == served.Port && old.Check == served.Check {
			if c.served.Store(&served); !old.Equal(served) && len(c.moved) == 0 { // the lock makes us the only sender
				c.moved <- struct{}{}
			}
			return c
		}
	}
	ctx, stop := context.WithCancel(w.ctx)
	c = &check{stop: stop, moved: make(chan struct{}, 1)}
	c.served.Store(&served)
	w.probes.Go(func() { w.repeat(ctx, c, changed) })
	return c
}

// Checks are the results so far, by service.
func (w *Watch) Checks() (out map[federation.ServiceName]table.CheckResult) {
	w.mu.Lock()
	defer w.mu.Unlock()
	out = map[federation.ServiceName]table.CheckResult{}
	for service, c := range w.checks {
		if r := c.result.Load(); r != nil && r.Checked > 0 {
			out[service] = r.CheckResult
		}
	}
	for service, c := range w.primaryChecks {
		if r := c.result.Load(); r != nil && r.Checked > 0 {
			both := out[service]
			if both.Primary.Found = r.Failing < r.Checked || r.DrainedPassing > 0; !both.Primary.Found {
				both.Primary.Answer = r.Cause
			}
			out[service] = both
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// mark sets the marks of any port's pods anew. checked is the port that the check goes to. r may be nil.
func (r *checkResult) mark(s *service, checked *table.Served) {
	somePass, fresh := r != nil && (r.Failing < r.Checked || r.DrainedPassing > 0), map[string]bool{}
	if somePass {
		for _, address := range r.unknown(checked) {
			fresh[ipOf(address)] = true
		}
	}
	for i, p := range s.pods {
		if p.marks = 0; i >= len(s.endpoints) {
			p.marks = rankDrained
		}
		if !somePass {
			continue
		}
		passes, known := r.pods[ipOf(p.Address)]
		if s.port == r.port {
			v, has := r.endpoints[p.Address]
			passes, known = !v.failing, has
		}
		if known && !passes {
			p.marks |= rankFailing
		} else if !known && (s.port == r.port || fresh[ipOf(p.Address)]) {
			p.marks |= rankUnchecked
		}
	}
}

// unknown are the endpoints that have no verdict.
func (r *checkResult) unknown(served *table.Served) []string {
	return slices.DeleteFunc(slices.Concat(served.Endpoints, served.Drained), func(address string) bool { _, known := r.endpoints[address]; return known })
}

func ipOf(address string) string { return address[:max(0, strings.LastIndexByte(address, ':'))] }

// repeat runs a check's rounds until ctx ends.
func (w *Watch) repeat(ctx context.Context, c *check, changed func()) {
	for was, due := new(checkResult), time.Now(); ; {
		served := *c.served.Load()
		addresses := was.unknown(&served) // new pods do not wait for the next round
		now := time.Now()
		full := !now.Before(due)
		if full {
			addresses, due = slices.Concat(served.Endpoints, served.Drained), nextRound(served, now)
		}
		errs, slowest := w.round(ctx, served, addresses)
		result := was.next(served, errs)
		if ctx.Err() != nil {
			return
		}
		if full {
			c.slowest.Store(int64(slowest))
		}
		if c.result.Store(result); result.CheckResult != was.CheckResult {
			w.logChange(served.Check, was, result)
			changed()
		}
		was = result
		select {
		case <-ctx.Done():
			return
		case <-c.moved:
		case <-time.After(time.Until(due)):
		}
	}
}

// nextRound is when the round after one that began then is due. Rounds follow the wall clock, with an offset for each
// service. So all clusters check a service at about the same moments, and find a shared illness together.
func nextRound(served table.Served, began time.Time) time.Time {
	h := fnv.New64a()
	_, _ = h.Write([]byte(served.Port.Service.String())) // never fails
	interval := served.Check.Interval
	offset := time.Duration(h.Sum64() % uint64(interval)) //nolint:gosec // less than the interval
	earliest := began.Add(interval / 2)
	return earliest.Add(interval - (time.Duration(earliest.UnixNano())+offset)%interval)
}

// round checks some endpoints once, and returns the outcome of each, and the longest time that a pass has taken.
func (w *Watch) round(ctx context.Context, served table.Served, addresses []string) (out map[string]error, slowest time.Duration) {
	errs, took := make([]error, len(addresses)), make([]time.Duration, len(addresses))
	out = make(map[string]error, len(addresses))
	var group errgroup.Group
	group.SetLimit(maxServiceChecks)
	for i, address := range addresses {
		group.Go(func() error {
			if errs[i] = w.checking.Acquire(ctx, 1); errs[i] == nil {
				defer w.checking.Release(1)
				began := time.Now()
				errs[i] = w.check(ctx, served, address)
				took[i] = time.Since(began)
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
	for i, address := range addresses {
		if out[address] = errs[i]; errs[i] == nil {
			slowest = max(slowest, took[i])
		}
	}
	return out, slowest
}

// SlowestPass is the longest that a pod has taken to pass the latest full round of a service's check; 0 if none has passed.
func (w *Watch) SlowestPass(service federation.ServiceName) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.checks[service]; c != nil {
		return time.Duration(c.slowest.Load())
	}
	return 0
}

// errOwnLag is a check whose time this gateway may have used up itself.
var errOwnLag = errors.New("the gateway is short of CPU")

func (w *Watch) check(ctx context.Context, served table.Served, address string) error {
	err := healthcheck.Run(ctx, served, address)
	if timeout, late := errors.AsType[healthcheck.TimeoutError](err); late && 2*w.Room.Lag() >= time.Duration(timeout) {
		return errOwnLag
	}
	return err
}

// next is the result after a round with these errors.
func (r *checkResult) next(served table.Served, errs map[string]error) *checkResult {
	out := &checkResult{port: served.Port, endpoints: make(map[string]verdict, len(errs)), pods: make(map[string]bool, len(errs))}
	for i, address := range slices.Concat(served.Endpoints, served.Drained) {
		err, asked := errs[address]
		v, known := r.endpoints[address]
		switch {
		case asked && !admission.Scarce(err) && !errors.Is(err, errOwnLag): // this gateway's lack of descriptors or CPU says nothing about the pod
			v = v.after(err, !known || served.Check.Primary)
		case !known:
			continue
		}
		out.endpoints[address] = v
		out.pods[ipOf(address)] = out.pods[ipOf(address)] || !v.failing
		if i >= len(served.Endpoints) {
			if !v.failing {
				out.DrainedPassing++
			}
			continue
		}
		out.Checked++
		if !v.failing {
			continue
		}
		if out.Failing++; out.Failing == 1 {
			out.Cause = address + ": " + v.cause
		}
	}
	return out
}

func (v verdict) after(err error, first bool) verdict {
	failed, needed := err != nil, passAfter
	if failed {
		v.cause, needed = err.Error(), failAfter
	}
	if v.against++; first || failed == v.failing || v.against >= needed {
		v.failing, v.against = failed, 0
	}
	return v
}

func (w *Watch) logChange(c federation.HealthCheck, was, is *checkResult) {
	switch {
	case c.Primary: // a standby rightly fails it
	case is.Failing > was.Failing:
		w.log.Warn("endpoints fail the export's health check: they are tried last", "service", is.port.String(), "failing", is.Failing, "checked", is.Checked, "cause", is.Cause)
	case is.Failing == 0 && was.Failing > 0:
		w.log.Info("no endpoint fails the export's health check any more", "service", is.port.String())
	}
}
