package routing

import (
	"iter"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Ineffective returns a warning for each case in which a policy's callers, unlisted, failback or near has no effect.
func Ineffective(p *federation.Policy, members iter.Seq[federation.Member], exports map[federation.ServiceName][]federation.Export) (out []string) {
	if out = ineffectiveNear(p, exports); !p.NeedsMoves() {
		return out
	}
	var headless []string
	for service := range exports {
		if federation.HeadlessService(exports[service]) && Speaks(p, service, exports[service]) {
			headless = append(headless, service.String())
		}
	}
	if len(headless) > 0 {
		out = append(out, "callers, unlisted and failback do nothing for the headless "+firstNames(headless)+", whose clients choose the pod")
	}
	return append(out, unusedEntries(&p.Rules, slices.Collect(members))...)
}

func ineffectiveNear(p *federation.Policy, exports map[federation.ServiceName][]federation.Export) (out []string) {
	if len(p.Near) == 0 {
		return nil
	}
	var missing, headless []string
	for _, service := range p.Near {
		if len(exports[service]) == 0 {
			missing = append(missing, service.String())
		}
	}
	for _, service := range reachedBy(p, exports) {
		if federation.HeadlessService(exports[service]) && !slices.Contains(p.Near, service) {
			headless = append(headless, service.String())
		}
	}
	if len(missing) > 0 {
		out = append(out, "no cluster exports "+firstNames(missing)+", so none is near and the order stays: export it, or correct near")
	}
	if len(headless) > 0 {
		out = append(out, "near does nothing for the headless "+firstNames(headless)+", whose clients choose the pod")
	}
	if len(p.Targets) == 1 && slices.Equal(p.Targets, p.Near) {
		out = append(out, "near names only the policy's own target: name the services that it calls")
	}
	return out
}

func unusedEntries(r *federation.Rules, members []federation.Member) (out []string) {
	var entry federation.Entry
	for i := range r.Callers {
		entry++
		switch {
		case !slices.ContainsFunc(members, r.Callers[i].From.Has):
			out = append(out, entry.String()+" matches no member: compare its from with `causewayctl status`")
		case !slices.ContainsFunc(members, func(m federation.Member) bool { return r.EntryOf(m.Name, m.Region) == entry }):
			out = append(out, entry.String()+" is hidden, because earlier entries match all its callers: move it up, or remove it")
		}
	}
	return out
}

func firstNames(names []string) string {
	slices.Sort(names)
	return federation.Abridge(names, ", ", 8)
}
