package resilience

import "time"

// slots is in how many steps a window forgets.
const slots = 10

// count is what happened in one slot.
type count struct{ all, some int }

// window counts events of the last span, and some of them apart. The zero value is empty.
type window struct {
	at    int64 // number of the newest slot
	slots [slots]count
}

func (w *window) add(now, span time.Duration, all, some int) {
	w.turn(now, span)
	s := &w.slots[w.at%slots]
	s.all += all
	s.some += some
}

func (w *window) sum(now, span time.Duration) (all, some int) {
	w.turn(now, span)
	for _, s := range w.slots {
		all, some = all+s.all, some+s.some
	}
	return all, some
}

// turn empties the slots whose time has come round again.
func (w *window) turn(now, span time.Duration) {
	at := max(w.at, int64(now/(span/slots)))
	for i := max(w.at+1, at-slots+1); i <= at; i++ {
		w.slots[i%slots] = count{}
	}
	w.at = at
}
