package tunnel

import (
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
)

// Heat says what a path is wanted for.
type Heat uint32

const (
	// Cold paths are in nobody's way: they beat slowly, and keep no warm tunnels unless
	// the peer depends on them.
	Cold Heat = iota
	// Spare paths are where traffic would go next: tunnels are warm, beats are slow.
	Spare
	// Hot paths are where traffic goes: tunnels are warm, and beats fast while it does.
	Hot
)

// usage is how much a path is wanted and used. Times are on our clock; 0 is never.
type usage struct {
	heat     atomic.Uint32 // a Heat
	crowded  atomic.Bool   // its set has more than SparseAbove
	streams  atomic.Int64  // of ours
	lastOpen atomic.Int64
	shrunk   atomic.Int64 // when the process last was short of room
	wanted   atomic.Int64 // when there last was a reason to be warm

	comparedUntil atomic.Int64 // until when it is probed fast unless it is Cold
}

// Heat says what the path is wanted for from now on. The first reason to be warm fills
// its pool at once; ActiveFor after the last one it has lost them.
func (p *Path) Heat(h Heat) {
	was := Heat(p.usage.heat.Swap(uint32(h)))
	if was == h {
		return
	}
	if h == Hot || was == Cold && p.compared() {
		p.prober.Hasten()
	}
	p.usage.wanted.Store(int64(max(p.deps.Now(), 1))) // it is from now on, or was until now
	p.ask()
}

func (p *Path) heat() Heat { return Heat(p.usage.heat.Load()) }

// use notes that a stream is opened; the first one for a while makes the path beat
// fast at once.
func (p *Path) use() {
	idle := !p.active()
	p.usage.lastOpen.Store(int64(max(p.deps.Now(), 1)))
	if idle && p.heat() == Hot {
		p.prober.Hasten()
	}
}

// active says whether somebody would miss the path within a second: a stream is on
// it, or one was opened lately.
func (p *Path) active() bool { return p.usage.streams.Load() > 0 || p.lately(&p.usage.lastOpen) }

func (p *Path) lately(moment *atomic.Int64) bool {
	at := time.Duration(moment.Load())
	return at != 0 && p.deps.Now()-at < p.cfg.ActiveFor
}

// pace is how closely the prober watches the path.
func (p *Path) pace() prober.Pace {
	switch heat := p.heat(); {
	case heat == Hot && p.active(), heat != Cold && p.compared():
		return prober.Fast
	case p.usage.crowded.Load() && !p.active():
		return prober.Sparse
	}
	return prober.Idle
}

// warm is how many idle tunnels the path keeps without any demand that has raised their number.
func (p *Path) warm() int {
	if p.heat() != Cold || p.usage.streams.Load() > 0 || p.prober.Sole() {
		p.usage.wanted.Store(int64(max(p.deps.Now(), 1)))
	}
	if p.lately(&p.usage.wanted) || p.lately(&p.usage.lastOpen) {
		return p.warmAt(p.prober.Loss(lossyAfter))
	}
	return 0
}

func (p *Path) shrink() {
	p.usage.shrunk.Store(int64(max(p.deps.Now(), 1)))
	sole := p.prober.Sole()
	if !sole { // neither what the table once said, nor that clients have strayed here, is a reason to be warm
		p.usage.wanted.Store(0)
		if p.heat() == Cold && p.usage.streams.Load() == 0 {
			p.usage.lastOpen.Store(0)
		}
	}
	p.pool.Shrink(sole)
}
