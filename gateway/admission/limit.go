package admission

import "sync"

// Limit counts what is in use, in all and per key.
type Limit[K comparable] struct {
	total, perKey int

	mu   sync.Mutex
	used map[K]int
	sum  int
}

// NewLimit allows total at a time, and perKey of them under one key.
func NewLimit[K comparable](total, perKey int) *Limit[K] {
	return &Limit[K]{total: total, perKey: perKey, used: map[K]int{}}
}

// Take says whether there is room for one more, and counts it.
func (l *Limit[K]) Take(k K) bool { return l.TakeOf(k, 0) }

// TakeOf is Take for somebody who may not have the last spared places.
func (l *Limit[K]) TakeOf(k K, spared int) bool { return l.take(k, l.total-spared, l.perKey) }

// TakeMore is Take for somebody who may have so many places more than others.
func (l *Limit[K]) TakeMore(k K, more int) bool { return l.take(k, l.total, l.perKey+more) }

func (l *Limit[K]) take(k K, total, perKey int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sum >= total || l.used[k] >= perKey {
		return false
	}
	l.sum++
	l.used[k]++
	return true
}

// TakeIf is Take if allow says so of how many are counted under the key; meanwhile nobody
// else takes or gives.
func (l *Limit[K]) TakeIf(k K, allow func(used int) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	used := l.used[k]
	if l.sum >= l.total || used >= l.perKey || !allow(used) {
		return false
	}
	l.sum++
	l.used[k] = used + 1
	return true
}

// Give takes back one that Take has counted.
func (l *Limit[K]) Give(k K) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sum--
	if used := l.used[k] - 1; used == 0 {
		delete(l.used, k)
	} else {
		l.used[k] = used
	}
}

// InUse is how many are counted now.
func (l *Limit[K]) InUse() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sum
}

// Of is how many are counted under one key.
func (l *Limit[K]) Of(k K) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.used[k]
}
