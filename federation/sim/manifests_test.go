//go:build !race

package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	onlyTheLastOpens = "only the last promotion opens"
	theLastStaysOpen = "the last promotion stays open"

	// Each round has manifestActs ticks of random acts and lagging views, and then calmTicks without.
	manifestRounds = 8
	manifestActs   = 40
	calmTicks      = 18
)

// Three clusters, each an author and an exporter, live through what people and GitOps tools do to one fenced
// service. No cluster may serve unless the last deliberate act lets it, and in calm times that cluster must serve.
func TestOldManifests(t *testing.T) {
	from, to := uint64(1), *seeds
	if *seed > 0 {
		from, to = *seed, *seed
	}
	for s := from; s <= to; s++ {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			t.Parallel()
			p := &manifestPlay{t: t, rand: rand.New(rand.NewPCG(s, 1)), authorWorld: newAuthorWorld()}
			p.write(p.clusters[p.rand.IntN(3)], manifest{cluster: clusterName(0), number: 1})
			for range manifestRounds {
				p.calm()
				for range manifestActs {
					p.act()
					p.tick(p.rand)
					p.checkNoOtherServes()
				}
			}
			if p.promoteAtLast(); *seed > 0 {
				t.Log(strings.Join(p.notes, "\n"))
			}
		})
	}
}

// manifest is a RoutingPolicy's spec.active. The zero value is a policy without the field.
type manifest struct {
	cluster federation.ClusterName
	number  uint32
	paused  bool
}

// oracle says who may serve. It remembers what the store has accepted, and reads nothing of what the store holds.
type oracle struct {
	// last is the last deliberate act; zero while there is no fence.
	last manifest
	// instance is the one that the author of the act knew under the cluster's name.
	instance string
	// halted says that the promotion was paused after it had opened.
	halted bool
}

// accepted is the oracle after an author has published m in the place of was.
func (o oracle) accepted(was, m manifest, instance string) oracle {
	switch {
	case m.number > o.last.number:
		return oracle{last: m, instance: instance}
	case m.number < o.last.number || m.cluster != o.last.cluster || m.number == 0 || o.halted:
	case !m.paused:
		o.last.paused = false
	case was == o.last && !was.paused:
		o.last.paused, o.halted = true, true
	}
	return o
}

func (o oracle) permits(m federation.Member) bool {
	return o.last.number == 0 || o.last.cluster == m.Name && o.instance == m.InstanceID && !o.last.paused
}

// manifestPlay is the people and the tools.
type manifestPlay struct {
	*authorWorld
	t    *testing.T
	rand *rand.Rand
	// git has every manifest that was ever written.
	git    []manifest
	backup *federation.Policy
}

func (p *manifestPlay) act() {
	c, other := p.clusters[p.rand.IntN(3)], p.clusters[p.rand.IntN(3)]
	switch n := p.rand.IntN(100); {
	case n < 12: // a sync, of any commit
		p.apply(c, p.git[p.rand.IntN(len(p.git))])
	case n < 18: // a sync of one of the last commits
		p.apply(c, p.git[max(0, len(p.git)-1-p.rand.IntN(3))])
	case n < 22 && other.object != nil:
		p.apply(c, other.object.manifest)
	case n < 30:
		p.prune(c)
	case n < 32:
		p.apply(c, manifest{})
	case n < 34 && c.object != nil: // a manifest from before the counter
		p.apply(c, manifest{cluster: other.name, number: 0})
	case n < 42:
		p.write(c, manifest{cluster: other.name, number: c.lastNumber() + 1, paused: p.rand.IntN(3) == 0})
	case n < 46 && c.object != nil && c.object.number > 0: // a pause, or its end, under the same number
		p.write(c, manifest{cluster: c.object.cluster, number: c.object.number, paused: !c.object.paused})
	case n < 50:
		p.adopt(c)
	case n < 52:
		p.replace(c, p.clusters[(slices.Index(p.clusters, c)+1)%3])
	case n < 54:
		p.backup = p.binding()
	case n < 55 && p.backup != nil:
		p.git = append(p.git, p.restore(c, p.backup))
		p.backup = nil
	case n < 56: // the service is given up
		for _, c := range p.clusters {
			p.prune(c)
		}
	case n < 66:
		if p.unfence() {
			p.backup = nil
		}
	case n < 69:
		p.note("%s has a ServiceExport: %t", c.name, !c.exports)
		c.exports = !c.exports
	case n < 73:
		c.lagsFor, c.awayFor = p.rand.IntN(15), p.rand.IntN(3)*p.rand.IntN(8)
		p.note("%s is away for %d s, and its watch for %d s more", c.name, c.awayFor, c.lagsFor)
	case n < 75:
		p.note("%s has a new leader", c.name)
		p.restart(c)
	case n < 77: // two people promote at once, and neither author reads the other's write in time
		for _, author := range []*authorCluster{c, other} {
			author.lagsFor += 2
			p.write(author, manifest{cluster: clusterName(p.rand.IntN(3)), number: author.lastNumber() + 1})
		}
	}
}

// write is a deliberate act.
func (p *manifestPlay) write(c *authorCluster, m manifest) {
	p.git = append(p.git, m)
	if c.object != nil && c.object.manifest == m {
		c.object = nil // as `promote` does, it asks in a new generation
	}
	p.apply(c, m)
}

// calm lets everything settle, and checks that exactly the permitted clusters serve.
func (p *manifestPlay) calm() {
	p.note("calm")
	for _, c := range p.clusters {
		c.exports, c.lagsFor, c.awayFor = true, 0, 0
	}
	for quiet, oracle := 0, p.now().oracle; quiet < calmTicks; quiet++ {
		p.tick(nil)
		p.checkNoOtherServes()
		if now := p.now().oracle; now != oracle { // a promotion that had to wait
			quiet, oracle = 0, now
		}
	}
	for _, c := range p.clusters {
		if p.now().permits(p.now().Members[c.name]) && !c.serves() {
			p.fail(theLastStaysOpen, "%s does not serve, and the oracle has %+v", c.name, p.now().oracle)
		}
	}
}

// checkNoOtherServes judges each cluster by the revision that it has read. TestPromotions checks that a cluster
// which has not read a promotion stops in time.
func (p *manifestPlay) checkNoOtherServes() {
	for _, c := range p.clusters {
		if read := p.history[c.read]; c.serves() && !read.permits(read.Members[c.name]) {
			p.fail(onlyTheLastOpens, "%s serves at revision %d, where the oracle has %+v", c.name, read.Revision, read.oracle)
		}
	}
}

// promoteAtLast checks that no history keeps a person from opening any cluster from any author.
func (p *manifestPlay) promoteAtLast() {
	author, to := p.clusters[p.rand.IntN(3)], p.clusters[p.rand.IntN(3)]
	p.calm()
	for _, paused := range []bool{true, false} {
		p.write(author, manifest{cluster: to.name, number: author.lastNumber() + 1, paused: paused})
		p.calm()
	}
	if !to.serves() {
		p.fail(theLastStaysOpen, "%s does not serve after its promotion", to.name)
	}
}

func (p *manifestPlay) fail(invariant, format string, args ...any) {
	p.t.Helper()
	if *only != "" && *only != invariant {
		return
	}
	p.t.Fatalf("at %s: %s: %s\n%s", p.clock, invariant, fmt.Sprintf(format, args...), strings.Join(p.notes[max(0, len(p.notes)-80):], "\n"))
}
