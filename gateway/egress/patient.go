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
	cut         bool               // a path has gone down while it was tried
	relayed     bool               // a relayed path has been tried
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
			if !p.try(cand, yield) {
				return
			}
		}
	}
	if !p.living(&suspect, &dead, yield) {
		return
	}
	for _, cand := range dead {
		if !p.detour(in, yield) {
			return
		}
		if p.dead = true; !yield(cand) {
			return
		}
	}
	p.detour(in, yield)
}

// try yields a candidate whose path is not down. It returns false at the end of the search.
func (p *patient) try(cand balance.Candidate, yield func(balance.Candidate) bool) bool {
	p.lived, p.relayed = true, p.relayed || cand.Via != ""
	if !yield(cand) {
		return false
	}
	p.cut = p.cut || p.e.died(cand)
	return true
}

// detour yields the relayed candidates that have come since all were listed. It returns false at the end of the search.
func (p *patient) detour(in balance.Input, yield func(balance.Candidate) bool) bool {
	if p.relayed || p.e.deps.PlanRelays == nil {
		return true
	}
	if p.cut { // the client may have heard of it before the planner
		p.cut = false
		p.e.deps.PlanRelays()
	}
	in.Takes = nil // asking would use up a held target's trial
	for _, cand := range balance.Order(in) {
		if cand.Via != "" && !p.try(cand, yield) {
			return false
		}
	}
	return true
}

// living yields the suspect candidates that have been put off, unless they have died meanwhile. It returns false at the end of the search.
func (p *patient) living(suspect, dead *[]balance.Candidate, yield func(balance.Candidate) bool) bool {
	all := *suspect
	*suspect = nil
	for _, cand := range all {
		if p.e.died(cand) {
			*dead = append(*dead, cand)
		} else if !p.try(cand, yield) {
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
