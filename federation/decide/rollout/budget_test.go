package rollout

import (
	"testing"
	"time"
)

func TestNoWaveBeginsWhileAnErrorBudgetBurns(t *testing.T) {
	r := secondVersion(t, canary(10*time.Second))
	r.in.Burning = map[Spot]bool{{"c1", cart}: true}
	r.tick(20)
	r.want(t, stands{2, 1, going, 0, ReasonBudget})
	const want = "wave 2 waits: the error budget burns too fast for shop/cart in c1"
	if got := r.record().Message; got != want {
		t.Errorf("the message is %q, want %q", got, want)
	}
	writes := r.writes
	if r.tick(100); r.writes != writes {
		t.Errorf("a rollout that waits was written %d times more", r.writes-writes)
	}
	r.in.Burning = nil
	r.tick(1)
	r.want(t, stands{2, 1, going, 1, ReasonWaveReached})
	r.tick(11)
	r.want(t, stands{2, 1, going, 2, ReasonWaveReached})
	r.in.Burning = map[Spot]bool{{"c1", cart}: true}
	r.tick(11)
	r.want(t, stands{2, 1, done, 2, ReasonCompleted}) // its end adds no risk
}
