package admission

import (
	"testing"
	"testing/synctest"
	"time"
)

// sitter is a connection whose end can be waited for.
type sitter chan struct{}

func (s sitter) Close() error { close(s); return nil }

func TestWhoLingersLosesItsSeatOnlyToWhoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seats := NewSeats(1, time.Second)
		lingerer := make(sitter)
		leave := seats.Take(lingerer, false, 0)
		go func() { <-lingerer; leave() }()
		if seats.Take(make(sitter), false, 900*time.Millisecond) != nil {
			t.Fatal("a seat was taken away within its grace")
		}
		select {
		case <-lingerer:
			t.Fatal("it had to make way for nobody")
		case <-time.After(time.Minute):
		}
		next := seats.Take(make(sitter), false, 300*time.Millisecond)
		if next == nil {
			t.Fatal("who lingers keeps a newcomer out")
		}
		next()
	})
}

func TestGreedySourceCannotHandItsSeatOnToItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seats := NewSeats(1, time.Hour)
		leave := seats.Take(make(sitter), false, 0)
		seated := make(chan bool, 2)
		for _, modest := range []bool{true, false} {
			go func() { defer seats.Take(make(sitter), modest, time.Minute)(); seated <- modest }()
			synctest.Wait()
		}
		leave()
		if !<-seated {
			t.Error("the latest to come has gone first")
		}
	})
}
