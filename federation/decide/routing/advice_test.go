package routing

import "testing"

func TestAdviceSaysWhatWouldMove(t *testing.T) {
	d := Decision{Advised: true, Candidates: []Candidate{{Cluster: "us-east", Share: 1000, Want: 429}, {Cluster: "us-west", Want: 571}, {Cluster: "ap-south"}}}
	if got, want := d.Advice(), "us-east 42.9 % in place of 100.0 %, us-west 57.1 % in place of 0.0 %"; got != want {
		t.Errorf("advised is %q, want %q", got, want)
	}
	if got := d.Displaced(); got != 571 {
		t.Errorf("%d thousandths would move, want 571", got)
	}
	d.Advised = false
	if got := d.Advice(); got != "" {
		t.Errorf("advised is %q where the mode moves by itself", got)
	}
}
