package httpproxy

import (
	"testing"
	"time"
)

func TestRequestsTakeThePreferredPodsUnlessSomethingSpeaksAgainstThem(t *testing.T) {
	s, now := serviceOf(6), time.Now()
	pods := s.pods.All()
	preferred := []string{pods[2].address, pods[3].address}
	seen := map[*pod]bool{}
	for range 200 {
		p, another := s.pickNear(preferred, nil, now)
		if seen[p] = true; !another {
			t.Fatal("a retry would find no other pod")
		}
	}
	if len(seen) != 2 || !seen[pods[2]] || !seen[pods[3]] {
		t.Errorf("%d pods were picked", len(seen))
	}
	pods[2].aside = true
	for range 200 {
		if p, _ := s.pickNear(preferred, []uint32{pods[3].id}, now); p == pods[2] || p == pods[3] {
			t.Fatalf("%s is picked though it is set aside, or has failed the request", p.address)
		}
	}
}
