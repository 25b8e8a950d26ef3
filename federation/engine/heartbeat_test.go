package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// pulses feeds a registry in virtual time.
type pulses struct {
	gatewayRegistry
	now time.Duration
}

func newPulses(names ...string) *pulses {
	p := &pulses{gatewayRegistry: gatewayRegistry{all: reconcile.Gateways{}}, now: time.Minute}
	for _, name := range names {
		p.heard(table.GatewayReport{Instance: name}, p.now)
	}
	return p
}

// run lets time pass in which these gateways send heartbeats, and counts the changes.
func (p *pulses) run(d time.Duration, names ...string) (changes int) {
	for end := p.now + d; p.now < end; {
		p.now += 250 * time.Millisecond
		for _, name := range names {
			if p.beat(name, p.now) {
				changes++
			}
		}
	}
	return changes
}

func (p *pulses) wantSilent(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for name, g := range p.snapshot(p.now) {
		if g.Silent {
			got = append(got, name)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("silent: %v, want %v", got, want)
	}
}

func TestAGatewayIsSilentWithinASecondUntilItIsHeardAgain(t *testing.T) {
	p := newPulses("a", "b")
	p.run(time.Second, "a", "b")
	p.run(750*time.Millisecond, "a")
	p.wantSilent(t)
	if p.run(250*time.Millisecond, "a") != 1 {
		t.Error("the engine is not told of the silence")
	}
	p.gone("b", p.now)
	p.run(time.Minute, "a")
	p.wantSilent(t, "b")
	if !p.heard(table.GatewayReport{Instance: "b"}, p.now) {
		t.Error("the engine is not told of the return")
	}
	p.wantSilent(t)
}

func TestAPauseOfTheOperatorSilencesNoGateway(t *testing.T) {
	p := newPulses("a", "b")
	p.run(time.Second, "a", "b")
	p.run(5 * time.Second)
	if n := p.run(time.Second, "a", "b"); n != 0 {
		t.Errorf("%d changes", n)
	}
}

func TestAGatewayThatIsRolledBackToAVersionWithoutHeartbeatsIsNeverSilent(t *testing.T) {
	p := newPulses("a", "b")
	p.run(time.Second, "a", "b")
	p.heard(table.GatewayReport{Instance: "b"}, p.now)
	p.run(5*time.Second, "a")
	p.wantSilent(t)
}

func TestAGatewayThatKeepsFallingSilentStaysOutUnlessItIsNeeded(t *testing.T) {
	p := newPulses("a", "b")
	changes := p.run(time.Second, "a", "b")
	for range 10 {
		changes += p.run(time.Second, "a") + p.run(time.Second, "a", "b")
	}
	if p.wantSilent(t, "b"); changes != 3 {
		t.Errorf("%d changes, want out, in and out", changes)
	}
	p.run(time.Second, "b")
	p.wantSilent(t, "a")
}
