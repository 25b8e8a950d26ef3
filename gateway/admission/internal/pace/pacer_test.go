package pace

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

const step = 50 * time.Microsecond

// process is a model of a gateway with one thread under a CPU quota.
type process struct {
	pacer Pacer[int]
	// quota is its time in each period, and pieceCost that of a piece. With flooded, calls take all that is left.
	quota, pieceCost time.Duration
	flooded          bool
	// A hiccup stops it for hiccupFor in every hiccupEvery.
	hiccupFor, hiccupEvery time.Duration
	transfers              []*transfer

	now, cpu, left, due, owed time.Duration
	next                      int // the transfer whose turn it is
	// These count since the latest run began.
	stopped, longestStall, longestWait time.Duration
	moved                              map[int]int
}

// transfer moves a piece whenever it may, but at most one in every pause.
type transfer struct {
	port         int
	weight       float64
	pause, after time.Duration
	ready        chan struct{} // nil unless it waits
	since        time.Duration
	waits        int
}

func newProcess(quota, pieceCost time.Duration) *process {
	return &process{quota: quota, pieceCost: pieceCost, hiccupEvery: time.Second}
}

func (p *process) cpuTime() time.Duration { return p.cpu }

func (p *process) add(n int, t transfer) *transfer {
	for range n {
		p.transfers = append(p.transfers, new(t))
	}
	return p.transfers[len(p.transfers)-1]
}

func (p *process) run(d time.Duration) {
	p.stopped, p.longestStall, p.longestWait, p.moved = 0, 0, 0, map[int]int{}
	for end := p.now + d; p.now < end; {
		if p.now%period == 0 {
			p.left = p.quota
		}
		if p.now += step; p.left <= 0 || p.now%p.hiccupEvery < p.hiccupFor {
			p.stopped += step
			continue
		}
		if p.now >= p.due {
			p.longestStall = max(p.longestStall, p.now-p.due)
			p.due = p.now + p.pacer.EndRound(p.now, p.now-p.due, p.cpuTime)
		}
		if p.owed <= 0 {
			p.movePiece()
		}
		if p.owed > 0 || p.flooded {
			p.owed, p.left, p.cpu = max(0, p.owed-step), p.left-step, p.cpu+step
		}
	}
}

func (p *process) movePiece() {
	for range p.transfers {
		p.next++
		if t := p.transfers[p.next%len(p.transfers)]; p.now >= t.after && p.hasTurn(t) {
			p.owed, t.after = p.pieceCost, p.now+t.pause
			p.moved[t.port]++
			return
		}
	}
}

func (p *process) hasTurn(t *transfer) bool {
	if t.ready == nil {
		if p.pacer.Move(t.port, t.weight, 1) {
			return true
		}
		t.ready, t.since, t.waits = make(chan struct{}), p.now, t.waits+1
		p.pacer.Wait(t.port, Waiter{Pieces: 1, Arrived: p.now, Ready: t.ready})
	}
	select {
	case <-t.ready:
		t.ready, p.longestWait = nil, max(p.longestWait, p.now-t.since)
		return true
	default:
		return false
	}
}

// used is the part of its quota that the port's transfers have got in the latest run, which took d.
func (p *process) used(port int, d time.Duration) float64 {
	return float64(time.Duration(p.moved[port])*p.pieceCost) / float64(p.quota*(d/period))
}

func drawProcess(t *rapid.T) *process {
	return newProcess(time.Duration(rapid.IntRange(10, 50).Draw(t, "quota"))*time.Millisecond, time.Duration(rapid.IntRange(1, 4).Draw(t, "cost"))*step)
}

func TestTransfersLeaveTheCPUFreeAndUseMostOfIt(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawProcess(t)
		p.add(rapid.IntRange(1, 16).Draw(t, "transfers"), transfer{weight: 4})
		p.run(time.Second)
		light := p.add(1, transfer{port: 1, weight: 4, pause: 200 * time.Millisecond})
		const d = 7 * time.Second
		if p.run(d); p.stopped > d/10 || p.longestStall > period/2 || p.used(0, d) < 0.75 || light.waits > 0 {
			t.Fatalf("stopped for %s, and for %s at once, with %.2f of the quota for the transfers; the light port has waited %d times", p.stopped, p.longestStall, p.used(0, d), light.waits)
		}
	})
}

func TestPortsShareByWeightAndNotByTheirTransfers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p, weight := drawProcess(t), rapid.SampledFrom([]float64{1, 4, 16}).Draw(t, "weight")
		p.add(rapid.IntRange(1, 4).Draw(t, "transfers"), transfer{port: 0, weight: weight})
		p.add(rapid.IntRange(1, 8).Draw(t, "others"), transfer{port: 1, weight: 1})
		p.run(time.Second)
		p.run(3 * time.Second)
		if ratio := float64(p.moved[0]) / float64(p.moved[1]) / weight; ratio < 0.6 || ratio > 1.4 {
			t.Fatalf("the ports have moved %v pieces", p.moved)
		}
	})
}

func TestHiccupsNeitherBeginNorProlongPacing(t *testing.T) {
	t.Parallel()
	for _, hiccup := range []time.Duration{0, 35 * time.Millisecond, 100 * time.Millisecond} {
		p := newProcess(period, 2*step)
		download := p.add(1, transfer{weight: 4})
		p.hiccupFor = hiccup
		if p.run(10 * time.Second); download.waits > 0 {
			t.Errorf("with hiccups of %s, a transfer has waited %d times", hiccup, download.waits)
		}
		p.quota = period / 10
		if p.run(5 * time.Second); !p.pacer.Pacing() {
			t.Errorf("with hiccups of %s, a quota is not noticed", hiccup)
		}
		p.quota = period
		if p.run(12 * time.Second); p.pacer.Pacing() {
			t.Errorf("with hiccups of %s, pacing outlasts the quota: %+v", hiccup, p.pacer.limit)
		}
		p.transfers = nil
		if p.run(time.Second); !p.pacer.Idle() {
			t.Error("rounds go on without transfers")
		}
	}
}

func TestTransfersGoOnBesideAFloodOfCalls(t *testing.T) {
	t.Parallel()
	p := newProcess(period/10, 2*step)
	p.flooded = true
	p.add(200, transfer{weight: 1})
	p.add(1, transfer{port: 1, weight: 16})
	p.run(2 * time.Second)
	const d = 10 * time.Second
	if p.run(d); p.used(0, d)+p.used(1, d) < 0.125 || p.moved[1] == 0 || p.longestWait > MaxWait+3*period {
		t.Errorf("the transfers have moved %v pieces, and one has waited for %s", p.moved, p.longestWait)
	}
}

func TestStallsOfAnotherCauseLeaveTransfersAFifthOfTheirSpeed(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := newProcess(period, 2*step)
		p.hiccupEvery = time.Duration(rapid.IntRange(60, 500).Draw(t, "every")) * time.Millisecond
		part := rapid.Float64Range(0.1, 0.6).Draw(t, "part")
		p.hiccupFor = time.Duration(part * float64(p.hiccupEvery))
		p.add(1, transfer{weight: 4})
		const d = 8 * time.Second
		if p.run(d); p.used(0, d) < (1-part)/5 {
			t.Fatalf("a transfer gets %.2f of the time", p.used(0, d))
		}
	})
}

func TestTheLimitFollowsAQuotaThatFalls(t *testing.T) {
	t.Parallel()
	for _, quota := range []time.Duration{5, 10, 15, 18, 20, 22, 30} {
		p := newProcess(period/2, 2*step)
		p.add(4, transfer{weight: 4})
		p.run(3 * time.Second)
		p.quota = quota * time.Millisecond
		p.run(6 * time.Second)
		const d = 6 * time.Second
		if p.run(d); p.stopped > d/5 || p.longestStall > period/2 {
			t.Errorf("with a quota of %s, the process is stopped for %s, and for %s at once: %+v", p.quota, p.stopped, p.longestStall, p.pacer.limit)
		}
	}
}
