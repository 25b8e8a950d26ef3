package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// minuteWindows is how many windows a minute holds.
	minuteWindows = 6
	// minuteProof is less than proof, because a minute has few tries, is tested a fifth as often, and gives only advisories.
	minuteProof = 18
	// fewSlow is the share of slow tries below which they may be a mix of slower requests. They are then an advisory.
	fewSlow = 0.25
)

// minute makes the comparison of the pods' times over several windows. With few calls one window proves nothing, and the baseline
// learns the slow tries before they add up.
type minute struct {
	// windows do not overlap, and the newest is last. Those that are older are in before, which has so many of them.
	windows []window
	before  times
	older   float32
	turned  time.Duration
	// rise is the latest result.
	rise rise
}

type window struct {
	times
	// risen says that it has been a part of a rise. It never counts as usual.
	risen bool
}

// turn takes the present window in, if it is due, and compares anew.
func (m *minute) turn(pod *times, now time.Duration) {
	if m.turned > 0 && now-m.turned < table.UseWindow {
		return
	}
	if len(m.windows) == minuteWindows {
		m.retire(&m.windows[0])
		m.windows = slices.Delete(m.windows, 0, 1)
	}
	m.windows, m.turned, m.rise = append(m.windows, window{times: *pod}), now, rise{}
	var risen []window
	for from := len(m.windows) - 1; from >= 0; from-- {
		// Of the spans that show a rise, the longest that keeps most of the share began with the change.
		if r := m.compare(from); r.added > 0 && r.share >= 0.75*m.rise.share {
			m.rise, risen = r, m.windows[from:]
		}
	}
	for i := range risen {
		risen[i].risen = risen[i].risen || risen[i].from(m.rise.bucket) > 0
	}
}

// compare compares the windows from one on with all that came before them.
func (m *minute) compare(from int) rise {
	var recent times
	usual, windows, span := m.before, float64(m.older), m.windows[from:]
	for i := range m.windows {
		if w := &m.windows[i]; i >= from {
			recent.add(&w.times, 1)
		} else if !w.risen {
			usual.add(&w.times, 1)
			windows++
		}
	}
	r := recent.overBy(&usual, windows/float64(len(span)), minuteProof)
	// If one window has most of the slow tries, that was a pause, or is for the comparison of one window to find.
	if slices.ContainsFunc(span, func(w window) bool { return 3*w.from(r.bucket) > 2*recent.from(r.bucket) }) {
		return rise{}
	}
	r.over = time.Duration(len(span)) * table.UseWindow
	return r
}

func (m *minute) retire(w *window) {
	const keep = 1 - float32(table.UseWindow)/float32(newUsual)
	if !w.risen {
		m.before.add(&w.times, keep)
		m.older = m.older*keep + 1
	}
}

// interrupt takes the place of turn while another finding lasts. It drops a window that may hold the beginning of that.
func (m *minute) interrupt(now time.Duration) {
	if n := len(m.windows); n > 0 && now-m.turned < table.UseWindow {
		m.windows, m.turned = m.windows[:n-1], now-table.UseWindow
	}
	m.rise = rise{}
}

// current is the latest rise, unless the present window has so few slow tries that it has most likely ended.
func (m *minute) current(pod *times) rise {
	if m.rise.added == 0 {
		return rise{}
	}
	expected, slow := m.rise.share*pod.total(), pod.from(m.rise.bucket)
	if slow+1 <= expected/4 || expected >= 2 && slow+m.windows[len(m.windows)-1].from(m.rise.bucket) == 0 {
		return rise{}
	}
	return m.rise
}
