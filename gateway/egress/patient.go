package egress

import (
	"context"
	"errors"
	"iter"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
)

var errDead = errors.New("every reachable target has refused, and the others do not answer")

// patient bounds one client's wait for candidates whose way is down. Where nobody lives they
// are all that there is. Where somebody lives, and has no room, they get together as long as
// one dial that loses its first segment: a lost region has many gateways.
type patient struct {
	e           *Egress
	lived, dead bool               // whose turn it has been, and is
	end         context.CancelFunc // nil until the dead are bounded
}

// candidates are those of a route, the suspect ones later and the dead ones last: some may have become so since all were listed.
func (p *patient) candidates(in balance.Input) iter.Seq[balance.Candidate] {
	return func(yield func(balance.Candidate) bool) { p.each(in, yield) } // inlined, it costs no memory
}

func (p *patient) each(in balance.Input, yield func(balance.Candidate) bool) {
	var suspect, dead []balance.Candidate
	for cand := range balance.Candidates(in) {
		switch {
		case p.e.died(cand):
			dead = append(dead, cand)
		case !cand.LastResort && !in.Route.Affinity && p.e.suspect(cand):
			suspect = append(suspect, cand)
		case cand.LastResort && !p.living(&suspect, &dead, yield):
			return
		default:
			if p.lived = true; !yield(cand) {
				return
			}
		}
	}
	if !p.living(&suspect, &dead, yield) {
		return
	}
	p.dead = true
	for _, cand := range dead {
		if !yield(cand) {
			return
		}
	}
}

// living yields the suspect candidates that have been put off, unless they have died meanwhile. It returns false at the end of the search.
func (p *patient) living(suspect, dead *[]balance.Candidate, yield func(balance.Candidate) bool) bool {
	all := *suspect
	*suspect = nil
	for _, cand := range all {
		if p.e.died(cand) {
			*dead = append(*dead, cand)
		} else if p.lived = true; !yield(cand) {
			return false
		}
	}
	return true
}

func (e *Egress) died(cand balance.Candidate) bool {
	if cand.Local {
		return false
	}
	path := e.deps.Paths.Path(keyOf(cand))
	return path != nil && path.State() == table.PathDown
}

// turn is the context for the candidate whose turn it is, and those behind it.
func (p *patient) turn(ctx context.Context) context.Context {
	if p.dead && p.lived && p.end == nil {
		ctx, p.end = context.WithTimeoutCause(ctx, 2*p.e.cfg.FirstContact, errDead)
	}
	return ctx
}

func (p *patient) over() {
	if p.end != nil {
		p.end()
	}
}
