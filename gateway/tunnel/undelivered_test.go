package tunnel

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLateAnswersAreBoundedInNumberAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tunnel, reports := new(Tunnel), 0
		for id := range uint32(maxLateAnswers + 2) {
			s := &Stream{id: id, undelivered: func() { reports++ }}
			s.state.GotFin = id > 0
			tunnel.mu.Lock()
			tunnel.answerBegins(s)
			tunnel.mu.Unlock()
		}
		report := func(what string, id uint32, want int) {
			reports = 0
			if tunnel.onUndelivered(Header{Stream: id}); reports != want {
				t.Errorf("%s: %d reports, want %d", what, reports, want)
			}
		}
		report("an answer before FIN", 0, 0)
		report("a late answer", 1, 1)
		report("the same again", 1, 0)
		report("beyond the limit", maxLateAnswers+1, 0)
		time.Sleep(lateAnswerTTL + time.Second)
		report("expired", 2, 0)
	})
}

func TestAnUnexpectedUndeliveredHarmsNoTunnel(t *testing.T) {
	inBubble(t, func(x *fabric) {
		s, _ := x.open(newSink())
		s.ReportUndelivered()
		if synctest.Wait(); s.Cut() != nil {
			t.Error(s.Cut())
		}
	})
}
