package identity

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestChainIsVerifiedAgainOnlyWhenTheAnswerMayHaveChanged(t *testing.T) {
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	chain := func(raw string) (out []*x509.Certificate) {
		for _, one := range strings.Fields(raw) {
			out = append(out, &x509.Certificate{Raw: []byte(one)})
		}
		return out
	}
	for name, c := range map[string]struct {
		again    string
		after    time.Duration
		err      error // of the first verification
		verified int
	}{
		"the same": {again: "one", after: time.Hour - 1, verified: 1},
		"another":  {again: "two", verified: 2},
		"under other authorities, as a third party may tell it": {again: "one two", verified: 2},
		"once a part expires":  {again: "one", after: time.Hour, verified: 2},
		"after it was refused": {again: "one", err: errors.New("refused"), verified: 2},
	} {
		var p proofs
		verified, err := 0, c.err
		verify := func([]*x509.Certificate) (proof, error) {
			verified++
			return proof{id: ID{Cluster: "east"}, until: start.Add(time.Duration(verified) * time.Hour)}, err
		}
		if _, got := p.of(chain("one"), start, verify); !errors.Is(got, c.err) {
			t.Errorf("%s: at first %v", name, got)
		}
		err = nil
		if id, got := p.of(chain(c.again), start.Add(c.after), verify); got != nil || id.Cluster != "east" || verified != c.verified {
			t.Errorf("%s: then %v, %v, verified %d times, want %d", name, id, got, verified, c.verified)
		}
		if _, old := p.known["one"]; old && !start.Add(c.after).Before(p.known["one"].until) {
			t.Errorf("%s: a proof is kept that holds no more", name)
		}
	}
}

// A peer's chain does not tell when our root runs out that vouches for it.
func TestProofLastsNoLongerThanAnythingThatItStandsOn(t *testing.T) {
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	lasts := func(hours ...int) (chain []*x509.Certificate) {
		for _, h := range hours {
			chain = append(chain, &x509.Certificate{NotAfter: start.Add(time.Duration(h) * time.Hour)})
		}
		return chain
	}
	for _, chains := range [][][]*x509.Certificate{{lasts(1, 2, 3)}, {lasts(3, 1, 2)}, {lasts(2, 3, 1)}, {lasts(2, 3), lasts(2, 1)}} {
		if got := firstExpiry(chains).Sub(start); got != time.Hour {
			t.Errorf("it lasts for %s, want an hour", got)
		}
	}
}

func TestProofsAreBounded(t *testing.T) {
	var p proofs
	for i := range 2 * maxProofs {
		leaf := &x509.Certificate{Raw: fmt.Append(nil, i)}
		_, _ = p.of([]*x509.Certificate{leaf}, time.Now(), func([]*x509.Certificate) (proof, error) {
			return proof{until: time.Now().Add(time.Hour)}, nil
		})
		if len(p.known) > maxProofs {
			t.Fatalf("%d are remembered", len(p.known))
		}
	}
}
