package resilience

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var (
	checkout = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
	cart     = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "cart"}, Port: 80}
)

// clock is virtual time.
type clock struct{ now time.Duration }

func (c *clock) read() time.Duration { return c.now }

func bookOf(t *testing.T, change func(*Config)) (*Book, *clock) {
	t.Helper()
	cfg := DefaultConfig()
	if change != nil {
		change(&cfg)
	}
	c := &clock{now: time.Hour}
	b, err := NewBook(cfg, c.read)
	if err != nil {
		t.Fatal(err)
	}
	return b, c
}

// connect makes one attempt with a given end.
func connect(t *testing.T, target *Target, v Verdict) {
	t.Helper()
	a, err := target.Begin(Call{})
	if err != nil {
		t.Fatal(err)
	}
	if v != NoFailure {
		a.Refused(v)
		return
	}
	a.Accepted()
	a.Ended(v)
}
