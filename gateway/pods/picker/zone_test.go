package picker

import (
	"testing"
	"time"
)

func TestRequestsTakeThePreferredPodsUnlessSomethingSpeaksAgainstThem(t *testing.T) {
	s, now := serviceOf(6), time.Second
	pods := s.pods
	preferred := []string{pods[2].Address, pods[3].Address}
	seen := map[*Pod]bool{}
	for range 200 {
		p, another := s.pickNear(preferred, nil, now)
		if seen[p] = true; !another {
			t.Fatal("a retry would find no other pod")
		}
	}
	if len(seen) != 2 || !seen[pods[2]] || !seen[pods[3]] {
		t.Errorf("%d pods were picked", len(seen))
	}
	pods[2].marks = rankSilent
	s.regroup()
	for range 200 {
		if p, _ := s.pickNear(preferred, []uint32{pods[3].ID}, now); p == pods[2] || p == pods[3] {
			t.Fatalf("%s is picked though it is set aside, or has failed the request", p.Address)
		}
	}
}
