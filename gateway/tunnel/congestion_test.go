package tunnel

import (
	"testing"
	"time"
)

func TestOnlyALossyPathInUseWithoutBBRKeepsMoreTunnels(t *testing.T) {
	for name, c := range map[string]struct {
		loss   float64
		change func(*Path)
		want   int
	}{
		"lossy":         {0.01, func(*Path) {}, lossyWarm},
		"clean":         {0.0005, func(*Path) {}, 2},
		"with BBR":      {0.01, func(p *Path) { p.cfg.LossyCongestion = "bbr" }, 2},
		"a spare":       {0.01, func(p *Path) { p.usage.heat.Store(uint32(Spare)) }, 2},
		"many peers":    {0.01, func(p *Path) { p.usage.crowded.Store(true) }, 2},
		"unused":        {0.01, func(p *Path) { p.usage.streams.Store(0) }, 2},
		"short of room": {0.01, func(p *Path) { p.usage.shrunk.Store(1) }, 2},
		"relayed":       {0.01, func(p *Path) { p.key.Via = "us-west" }, 2},
		"few idle":      {0.01, func(p *Path) { p.cfg.MaxIdle = 5 }, 5},
	} {
		p := &Path{cfg: DefaultPathConfig(), deps: PathDeps{Now: func() time.Duration { return time.Second }}}
		p.usage.streams.Store(1)
		p.usage.heat.Store(uint32(Hot))
		if c.change(p); p.warmAt(c.loss) != c.want {
			t.Errorf("%s: %d tunnels, want %d", name, p.warmAt(c.loss), c.want)
		}
	}
}
