package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// reportOf has a letter for each peer: U is up, O up and outbound-only, R relayed, c down with a connection from
// the peer, d down, and ? unknown.
func reportOf(instance, peers string) table.GatewayReport {
	r := table.GatewayReport{Instance: instance, Applied: table.Version{Epoch: 1}}
	for i, letter := range peers {
		p := table.PathReport{Cluster: federation.ClusterName(fmt.Sprint("peer-", i)), State: table.PathDown}
		switch letter {
		case 'U':
			p.State = table.PathUp
		case 'O':
			p.State, p.Address = table.PathUp, "gw"+outboundSuffix
		case '?':
			p.State = table.PathUnknown
		case 'R':
			r.Relayed = append(r.Relayed, table.RelayedPath{Cluster: p.Cluster})
		case 'c':
			r.Callers = append(r.Callers, p.Cluster)
		}
		r.Paths = append(r.Paths, p)
	}
	return r
}

func (p *pulses) report(instance, peers string) bool {
	return p.heard(reportOf(instance, peers), p.now)
}

// stop reports a gateway, and then that it drains.
func (p *pulses) stop(instance, peers string) {
	r := reportOf(instance, peers)
	p.heard(r, p.now)
	r.Draining = true
	p.heard(r, p.now)
}

// besideOld has the gateway "old" with these peers, and "new", which has no table yet.
func besideOld(t *testing.T, peers string) *pulses {
	t.Helper()
	p := newPulses("old")
	p.report("old", peers)
	p.heard(table.GatewayReport{Instance: "new"}, p.now)
	if !p.all["new"].Starting || p.all["old"].Starting {
		t.Fatalf("beside %q, not just the gateway without a table is starting: %+v", peers, p.all)
	}
	return p
}

func TestANewGatewayStartsUntilItGetsWhereTheOldOneDoes(t *testing.T) {
	lacks := map[string]bool{"Uc": true, "Ud": true, "U?": true, "Rc": true, "Rd": true, "R?": true, "cd": true, "c?": true} // old, new
	var pairs []string
	for _, a := range "URcd?" {
		for _, b := range "URcd?" {
			pairs = append(pairs, string(a)+string(b))
		}
	}
	for _, first := range pairs {
		for _, second := range pairs {
			old, own := first[:1]+second[:1], first[1:]+second[1:]
			p := besideOld(t, old)
			p.now += 5 * time.Second
			p.report("old", old)
			if p.report("new", own); p.all["new"].Starting != (lacks[first] || lacks[second]) {
				t.Errorf("%s beside %s: starting is %t", own, old, p.all["new"].Starting)
			}
		}
	}
}

func TestAStartWaitsForTunnelsThatAPeerMustDial(t *testing.T) {
	for peers, want := range map[string]time.Duration{"UU": 0, "UR": 0, "UO": 5 * time.Second, "Uc": 5 * time.Second} {
		p := besideOld(t, peers)
		began := p.now
		for p.report("new", peers); p.all["new"].Starting; p.report("new", peers) {
			p.now += time.Second
			p.report("old", peers)
		}
		if took := p.now - began; took != want {
			t.Errorf("%s: the start takes %s, want %s", peers, took, want)
		}
	}
}

func TestWhatEndsAStart(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(*pulses)
		ends    bool
	}{
		"nine minutes pass":            {func(p *pulses) { p.now += 9 * time.Minute; p.report("old", "UU") }, false},
		"it reconnects":                {func(p *pulses) { p.gone("new", p.now) }, false},
		"ten minutes pass":             {func(p *pulses) { p.now += 10 * time.Minute; p.report("old", "UU") }, true},
		"three pass, and it is called": {func(p *pulses) { p.now += 3 * time.Minute; p.report("old", "UU"); p.report("new", "Uc") }, true},
		"it has once reached all":      {func(p *pulses) { p.report("new", "UU") }, true},
		"the old one loses that peer":  {func(p *pulses) { p.report("old", "Ud") }, true},
		"the old one goes":             {func(p *pulses) { p.gone("old", p.now) }, true},
		"the old one falls silent":     {func(p *pulses) { p.run(time.Second, "old", "new"); p.run(time.Second, "new") }, true},
		"only new ones are left":       {func(p *pulses) { p.report("newer", "??"); p.report("newer", "dU"); p.gone("old", p.now) }, true},
		"one of two old ones stops":    {func(p *pulses) { p.stop("second", "UU") }, true},
		"one of three old ones stops":  {func(p *pulses) { p.report("second", "UU"); p.stop("third", "UU") }, false},
		"another new one stops":        {func(p *pulses) { p.stop("newer", "??") }, false},
		"the old one is isolated": {func(p *pulses) {
			r := reportOf("old", "cc")
			r.Paths[0].Silence, r.Paths[1].Silence = 2*time.Second, 2*time.Second
			p.heard(r, p.now)
		}, true},
	} {
		p := besideOld(t, "UU")
		p.report("new", "Ud")
		c.happens(p)
		was := p.all["new"].Starting
		told := p.report("new", "Ud")
		if is := p.all["new"].Starting; is == c.ends || is != was && !told {
			t.Errorf("%s: starting is %t, and the engine is told: %t", name, is, told)
		}
	}
}

func TestOnlyANewProcessStarts(t *testing.T) {
	p := newPulses()
	p.report("a", "UU")
	if p.report("b", "Ud"); p.all["b"].Starting {
		t.Error("a new operator takes an established gateway out")
	}
	if p.report("b", "dd"); p.all["b"].Starting {
		t.Error("a gateway that loses its peers is starting")
	}
	p.gone("b", p.now)
	if p.report("b", "??"); !p.all["b"].Starting {
		t.Error("a container that restarts with its kept table is not starting")
	}
	p.report("b", "UU")
	if p.heard(table.GatewayReport{Instance: "b", Local: "10.0.0.9"}, p.now); !p.all["b"].Starting {
		t.Error("a pod whose predecessor's stream still stands is not starting")
	}
}
