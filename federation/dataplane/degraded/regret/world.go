package regret

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"time"
)

// scored is how long calls count, from the onset of the illness.
const scored = 2 * time.Minute

// World is one service and what befalls it.
type World struct {
	seed     uint64
	rate     float64 // calls a second, over all gateways
	gateways int
	pooled   bool // an operator relays the gateways' counts
	routes   []route
	latency  time.Duration // the median of an ordinary call
	noise    float64       // the share of calls that fail at random in any cluster
	// A client gives up after timeout, and an answer is bad after deadline. objective says that the policy names the deadline.
	timeout, deadline time.Duration
	objective         bool
	onset             time.Duration
	illness           illness
	standbys          []standby
	loop              loop
}

// route is one method and path of the service.
type route struct {
	weight float64
	write  bool
	// odd of its calls rightly get oddStatus, and the others 200.
	odd       float64
	oddStatus int
	// poll is the longest that a call rightly waits for news.
	poll time.Duration
	// stream says that the response goes on after its head, and unique that each call has a path of its own.
	stream, unique bool
}

// dice draws the values of a world.
type dice struct{ *rand.Rand }

func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} } //nolint:gosec // a simulation

func (d dice) chance(p float64) bool { return d.Float64() < p }

// between is log-uniform.
func (d dice) between(low, high float64) float64 { return low * math.Pow(high/low, d.Float64()) }

func (d dice) seconds(low, high float64) time.Duration {
	return scale(time.Second, d.between(low, high))
}

func oneOf[T any](d dice, all ...T) T { return all[d.IntN(len(all))] }

func scale(d time.Duration, by float64) time.Duration { return time.Duration(float64(d) * by) }

// Generate draws a world.
func Generate(seed uint64) *World {
	d := newDice(seed, 1)
	w := &World{seed: seed, rate: d.between(0.2, 2000), gateways: int(d.between(1, 41)), pooled: d.chance(0.9),
		latency: d.seconds(0.002, 0.4), noise: oneOf(d, 0, 0, 0.001, 0.005, 0.02)}
	w.deadline = max(d.seconds(0.5, 1.5), 8*w.latency)
	w.timeout = w.deadline + d.seconds(1, 8)
	if w.objective = d.chance(0.2); !w.objective && d.chance(0.4) { // these clients do not mind a slow answer
		w.deadline = w.timeout
	}
	w.onset = d.seconds(20, 60) + scale(time.Second, 200/w.rate)
	for i := range 1 + d.IntN(6) {
		w.routes = append(w.routes, drawRoute(d, i == 0))
	}
	w.illness = drawIllness(d, w)
	for range oneOf(d, 1, 1, 2) {
		w.standbys = append(w.standbys, drawStandby(d))
	}
	switch d.IntN(10) {
	case 0:
		w.drawLoop(d)
	case 1:
		w.drawPool(d)
	case 2:
		w.illness.symptom, w.illness.status = changes, oneOf(d, http.StatusFound, http.StatusBadRequest, http.StatusUnauthorized, http.StatusNotFound)
	}
	return w
}

// GenerateReturn draws a world whose outage ends, and whose standby is well.
func GenerateReturn(seed uint64) *World {
	w := Generate(seed)
	w.drawReturn(newDice(seed, 4))
	w.standbys[0].kind = well
	return w
}

func drawRoute(d dice, ordinary bool) route {
	r := route{weight: d.between(1, 20), write: d.chance(0.35), unique: d.chance(0.3), stream: d.chance(0.1)}
	if d.chance(0.3) {
		r.odd, r.oddStatus = d.between(0.02, 0.6), oneOf(d, http.StatusFound, http.StatusBadRequest, http.StatusUnauthorized,
			http.StatusNotFound, http.StatusTooManyRequests, http.StatusInternalServerError)
	}
	if !ordinary && d.chance(0.1) {
		r.poll = d.seconds(2, 30)
	}
	return r
}

// Opaque says that some wrong answers of the world look right to any proxy.
func (w *World) Opaque() bool {
	for _, s := range w.standbys {
		if s.kind == stale {
			return true
		}
	}
	return w.loop.tcp || w.illness.symptom == changes || w.illness.symptom == corrupts || w.illness.symptom == stallsStreams
}

func (w *World) String() string {
	return fmt.Sprintf("seed %d: %.1f/s at %d gateways (pooled: %t)%s, deadline %.1f of %.1f s; %s; standbys %v",
		w.seed, w.rate, w.gateways, w.pooled, w.loop, w.deadline.Seconds(), w.timeout.Seconds(), w.illness, w.standbys)
}

// request is one call. It carries its own random numbers, so that every way of routing meets the same luck.
type request struct {
	at, work, wait time.Duration
	route, gateway int
	client, path   uint32
	status         int // the right one
	noisy          bool
	conn           *connection // nil unless it is of a TCP pool
	// From [0, 1): whether the illness strikes it, whether a standby's flaw does, and its place in a fixed split.
	illness, flaw, split float32
}

// requests draws all calls, as a Poisson process.
func (w *World) requests() []request {
	d, total := newDice(w.seed, 2), 0.0
	for _, r := range w.routes {
		total += r.weight
	}
	all := make([]request, 0, int(1.02*w.rate*(w.onset+scored).Seconds()))
	for at := time.Second; at < w.onset+scored; at += scale(time.Second, d.ExpFloat64()/w.rate) {
		q := request{at: at, work: scale(w.latency, 0.5+0.7*d.ExpFloat64()), gateway: d.IntN(w.gateways), client: 1 + d.Uint32N(5), path: 1,
			status: http.StatusOK, noisy: d.chance(w.noise), illness: d.Float32(), flaw: d.Float32(), split: d.Float32()}
		for left := total * d.Float64(); left > w.routes[q.route].weight; q.route, q.path = q.route+1, q.path+1 {
			left -= w.routes[q.route].weight
		}
		r := &w.routes[q.route]
		if q.wait = scale(r.poll, d.Float64()); r.unique {
			q.path = d.Uint32()
		}
		if d.chance(r.odd) {
			q.status = r.oddStatus
		}
		all = append(all, q)
	}
	return all
}
