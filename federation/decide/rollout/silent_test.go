package rollout

import (
	"strings"
	"testing"
)

func TestAGateDoesNotPassAClusterThatDoesNotReport(t *testing.T) {
	r := secondVersion(t, gatedAt(10, 0))
	r.tick(15)
	delete(r.in.Presence, "a1")
	r.tick(600)
	r.want(t, stands{2, 1, going, 0, ReasonWaveReached})
	if s := Progress(*r.policy(), r.record(), r.in.Members, r.in.Presence); s.Reason != "NotMeasured" || !strings.Contains(s.Message, "a1") {
		t.Errorf("%s: %s", s.Reason, s.Message)
	}
	r.apply("a1")
	r.tick(19)
	r.want(t, stands{2, 1, going, 0, ReasonWaveReached})
	r.tick(1)
	r.want(t, stands{2, 1, going, 1, ReasonWaveReached})
}
