//go:build !race

// Without the race detector: that of Go 1.26 crashes in the timers of bubbles this
// large.

// memberlist draws from math/rand: the same on every run, so that a seed run alone
// differs as little as can be from one run to the next.
//
//go:debug randautoseed=0
package sim

import (
	"flag"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/internal/testneed"
)

var (
	seed   = flag.Uint64("seed", 0, "run this seed only; 0 runs -seeds of them")
	seeds  = flag.Uint64("seeds", 20, "how many seeds, from 1")
	repeat = flag.Int("repeat", 1, "how often each seed: goroutines of one moment run in any order")
	faults = flag.Int("faults", 0, "how many faults a world has; 0 is the default")
	only   = flag.String("only", "", "check this invariant alone")
	out    = flag.String("out", "../../out/sim", "where failed seeds are kept")
)

// The invariants hold after every step of every world.
func TestWorlds(t *testing.T) {
	testneed.Require(t, testneed.Stories())
	from, to := uint64(1), *seeds
	if *seed > 0 {
		from, to = *seed, *seed
	}
	for s := from; s <= to; s++ {
		for i := range *repeat {
			t.Run(fmt.Sprintf("seed=%d#%d", s, i), func(t *testing.T) {
				t.Parallel()
				cfg := DefaultConfig(s)
				cfg.Only = *only
				if *faults > 0 {
					cfg.Faults = *faults
				}
				live(t, Draw(cfg))
			})
		}
	}
}

// Worlds in which several clusters are hit at once, which drawn ones seldom are: the first region has
// two clusters of six.
func TestARegionFallsAtOnce(t *testing.T) {
	const from, length = 15 * time.Second, 25 * time.Second
	for name, faults := range map[string][]Fault{
		"its uplink breaks": {{At: from, For: length, Kind: Uplink, A: 0, B: -1, Scope: Everything}},
		"it is lost":        {{At: from, For: length, Kind: Lost, A: 0, B: -1}, {At: from, For: length, Kind: Lost, A: 3, B: -1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := DefaultConfig(1)
			cfg.Least, cfg.Most, cfg.Faults = 6, 6, 0
			p := Draw(cfg)
			p.Faults, p.Gone = faults, -1
			live(t, p)
		})
	}
}

// A plain Service follows its pods while writes are slow, and so must an import: "told in time" and "home first" hold
// throughout. A loss of writes replaces every fault of one drawn world, and every second fault of another.
func TestEndpointsAreFollowedWhileWritesAreLost(t *testing.T) {
	for seed, every := range map[uint64]int{2: 1, 3: 2} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			cfg := DefaultConfig(seed)
			cfg.Most, cfg.Faults, cfg.FaultsFor = 4, 4*every, 15*time.Second
			p := Draw(cfg)
			for i, f := range p.Faults {
				if i%every == 0 {
					p.Faults[i] = Fault{At: f.At, For: f.For, Kind: NoWrites, A: max(f.A, 0), B: -1}
				}
			}
			p.Gone = -1
			live(t, p)
		})
	}
}

func live(t *testing.T, p Plan) {
	t.Helper()
	began := time.Now()
	var found []Violation
	synctest.Test(t, func(t *testing.T) { found = Run(t, p) })
	t.Logf("%d clusters, %s of virtual time in %s", p.Clusters, p.End(), time.Since(began).Round(time.Millisecond))
	if len(found) == 0 {
		return
	}
	name, err := Keep(*out, p, found)
	if err != nil {
		t.Error(err)
	}
	t.Errorf("kept in %s\n%s", name, Report(p, found))
}

// A seed decides clusters, faults, changes and policies.
func TestASeedDecidesTheWorld(t *testing.T) {
	whole := cmp.Exporter(func(reflect.Type) bool { return true })
	draw := func(seed uint64) Plan { return Draw(DefaultConfig(seed)) }
	if d := cmp.Diff(draw(7), draw(7), whole); d != "" {
		t.Error(d)
	}
	other := draw(8)
	other.Seed = 7
	if cmp.Equal(draw(7), other, whole) {
		t.Error("two seeds give one world")
	}
}
