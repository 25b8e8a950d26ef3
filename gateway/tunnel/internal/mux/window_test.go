package mux

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// transfer plays round trips in which a sender sends what its credit and the link allow, and the reader
// takes up to reads bytes. It returns what the last one has carried.
func transfer(t *testing.T, w *Window, rounds int, link, reads int64) (carried int64) {
	t.Helper()
	credit, unread := w.credit, int64(0)
	for range rounds {
		carried = min(credit, link)
		if err := w.Receive(carried); err != nil {
			t.Fatal(err)
		}
		blocked := carried == credit
		credit, unread = credit-carried, unread+carried
		for left := min(unread, reads); left > 0; {
			n := min(left, 16<<10)
			credit, unread, left = credit+w.Consume(n), unread-n, left-n
		}
		if blocked {
			credit += w.Blocked()
		}
	}
	return carried
}

func TestAWindowGrowsToWhatThePathCarriesAndNoFurther(t *testing.T) {
	for _, link := range []int64{10 << 10, 600 << 10, 10 << 20} {
		var w Window
		w.Open(NewBudget(func() int64 { return 256 << 20 }))
		w.First(0)
		if got := transfer(t, &w, 8, link, link); got != link || w.size > max(4*link, firstWindow) {
			t.Errorf("on a path of %d bytes a round trip, a window of %d carries %d", link, w.size, got)
		}
	}
}

func TestAWindowShrinksForASlowReader(t *testing.T) {
	var w Window
	w.Open(NewBudget(func() int64 { return 256 << 20 }))
	transfer(t, &w, 10, 8<<20, 8<<20)
	if transfer(t, &w, 2000, 8<<20, 32<<10); w.size > 2*steadyWindow {
		t.Errorf("it is still %d bytes", w.size)
	}
}

func TestAWindowKeepsOnlyWhatItHoldsAfterThePeersEnd(t *testing.T) {
	var w Window
	budget := NewBudget(func() int64 { return 256 << 20 })
	w.Open(budget)
	transfer(t, &w, 10, 8<<20, 8<<20)
	const last = 1 << 20
	if err := w.Receive(last); err != nil {
		t.Fatal(err)
	}
	if w.End(); budget.Lent() != last-BaseWindow {
		t.Errorf("%d bytes are lent for %d that it holds", budget.Lent(), last)
	}
	if err := w.Release(last); err != nil { // it was under way
		t.Error(err)
	}
	if grant := w.Consume(last) + w.Blocked(); grant != 0 || budget.Lent() != 0 {
		t.Errorf("it grants %d bytes, and %d are still lent", grant, budget.Lent())
	}
}

func TestAllWindowsTogetherKeepToTheBudgetAndEachGoesOn(t *testing.T) {
	const limit = 8 << 20
	budget := NewBudget(func() int64 { return limit })
	windows := make([]Window, 500)
	for i := range windows {
		w := &windows[i]
		w.Open(budget)
		w.First(0)
		if got := transfer(t, w, 6, 16<<20, 16<<20); got < BaseWindow/2 || budget.Lent() > limit {
			t.Fatalf("stream %d carries %d bytes a round trip, and %d are lent", i, got, budget.Lent())
		}
	}
	for i := range windows {
		windows[i].Close()
	}
	if budget.Promised() != 0 {
		t.Errorf("%d bytes are still promised", budget.Promised())
	}
}

func TestABufferIsAQueueOfBytes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	budget := NewBudget(nil)
	b, model := Buffer{Budget: budget}, bytes.Buffer{}
	for step := range 5000 {
		p := bytes.Repeat([]byte{byte(step)}, random.IntN(3*chunkSize))
		if random.IntN(2) == 0 {
			b.Append(p)
			model.Write(p)
		} else if n := b.Take(p); !bytes.Equal(p[:n], model.Next(len(p))) {
			t.Fatalf("step %d takes other bytes than were added", step)
		}
		if first := bytes.Join(b.Peek(make([][]byte, 0, 2)), nil); !bytes.HasPrefix(model.Bytes(), first) || b.Len() != model.Len() || budget.buffered.Load() != int64(b.Len()) {
			t.Fatalf("after step %d it has %d bytes, want %d", step, b.Len(), model.Len())
		}
	}
}

func TestStalledReadersOfLargeMessagesLeaveRoomForGrowth(t *testing.T) {
	const limit = 256 << 20
	budget := NewBudget(func() int64 { return limit })
	for range 2000 {
		var stalled Window
		stalled.Open(budget)
		if err := stalled.Receive(BaseWindow + stalled.First(MaxExpected)); err != nil {
			t.Fatal(err)
		}
	}
	var busy Window
	busy.Open(budget)
	first := BaseWindow + busy.First(0)
	if err := busy.Receive(first); err != nil {
		t.Fatal(err)
	}
	if granted := busy.Consume(first) + busy.Blocked(); granted < 4*first || budget.Lent() > limit {
		t.Errorf("a window of %d bytes grows to %d, and %d are lent", first, granted, budget.Lent())
	}
}

func TestWaitingRequestsDoNotSlowADownload(t *testing.T) {
	const limit, link = 128 << 20, 8 << 20 // the chart's budget; 460 Mbit/s at 146 ms
	for _, n := range []int{100, 2000, 5000, 16000} {
		for _, expected := range []int64{0, 30 << 10, MaxExpected} {
			budget := NewBudget(func() int64 { return limit })
			windows := make([]Window, n)
			for i := range windows {
				windows[i].Open(budget)
				windows[i].First(expected)
			}
			if got := transfer(t, &windows[n-1], 12, link, link); got != link || budget.Lent() > limit {
				t.Errorf("beside %d requests for %d bytes, a round trip carries %d, and %d are lent", n, expected, got, budget.Lent())
			}
			for i := range windows {
				if err := windows[i].Release(Surplus(windows[i].credit, int64(i)<<10)); err != nil {
					t.Fatal(err)
				}
				windows[i].Close()
			}
			if budget.Lent() != 0 || budget.first.Load() != 0 {
				t.Errorf("%d bytes are still lent, %d as first windows", budget.Lent(), budget.first.Load())
			}
		}
	}
}
