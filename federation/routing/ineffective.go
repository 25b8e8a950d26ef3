package routing

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// AsReadBy returns policies without the rules that a member's release ignores.
func (a *Atlas) AsReadBy(member federation.ClusterName, policies []*federation.Policy) []*federation.Policy {
	m := a.Fleet.Inputs.Members[member]
	ignored := func(p *federation.Policy) bool {
		return !m.ReadsMoves && p.NeedsMoves() || !m.ReadsNear && len(p.Near) > 0
	}
	if member == a.Fleet.Inputs.Self || m.ReadsMoves && m.ReadsNear || !slices.ContainsFunc(policies, ignored) {
		return policies
	}
	out := slices.Clone(policies)
	for i, p := range out {
		if !ignored(p) {
			continue
		}
		if out[i] = new(*p); !m.ReadsMoves {
			out[i].Callers, out[i].Unlisted, out[i].HoldAfter = nil, "", 0
		}
		if !m.ReadsNear {
			out[i].Near = nil
		}
	}
	return out
}

// Ineffective returns a warning for each case in which a policy's callers, unlisted, failback, near, reads or session has no effect.
func Ineffective(p *federation.Policy, members iter.Seq[federation.Member], exports map[federation.ServiceName][]federation.Export) (out []string) {
	if lacking := WithoutSessions(p, members); len(lacking) > 0 {
		out = append(out, "the release in "+firstNames(lacking)+" ignores http.reads and http.session, so its callers' calls count as writes, and sessions keep no pod there: run `causewayctl upgrade` there")
	}
	if lacking := WithoutCookieAttributes(p, members); len(lacking) > 0 {
		out = append(out, "the release in "+firstNames(lacking)+" ignores secure, sameSite and partitioned of http.session, so its gateways set the cookie without them: run `causewayctl upgrade` there")
	}
	if out = append(out, ineffectiveNear(p, members, exports)...); !p.NeedsMoves() {
		return out
	}
	var old, headless []string
	all := slices.Collect(members)
	for _, m := range all {
		if !m.ReadsMoves {
			old = append(old, string(m.Name))
		}
	}
	for service := range exports {
		if federation.HeadlessService(exports[service]) && Speaks(p, service, exports[service]) {
			headless = append(headless, service.String())
		}
	}
	if len(old) > 0 {
		out = append(out, "the release in "+firstNames(old)+" ignores callers, unlisted and failback, so its callers follow the top level and return by themselves: run `causewayctl upgrade` there")
	}
	if len(headless) > 0 {
		out = append(out, "callers, unlisted and failback do nothing for the headless "+firstNames(headless)+", whose clients choose the pod")
	}
	return append(out, unusedEntries(&p.Rules, all)...)
}

// WithoutSessions names the members that ignore a policy's declared reads or session, if it has any.
func WithoutSessions(p *federation.Policy, members iter.Seq[federation.Member]) (names []string) {
	if !p.HTTP.NeedsSessions() {
		return nil
	}
	for m := range members {
		if !m.ReadsSessions {
			names = append(names, string(m.Name))
		}
	}
	return names
}

// WithoutCookieAttributes names the members that set a policy's cookie, but without its attributes.
func WithoutCookieAttributes(p *federation.Policy, members iter.Seq[federation.Member]) (names []string) {
	if len(p.HTTP.Session.CookieAttributes()) == 0 {
		return nil
	}
	for m := range members {
		if m.ReadsSessions && !m.ReadsCookieAttributes {
			names = append(names, string(m.Name))
		}
	}
	return names
}

// WithoutNear names the members that ignore a policy's list near, if it has one.
func WithoutNear(p *federation.Policy, members iter.Seq[federation.Member]) (names []string) {
	if len(p.Near) == 0 {
		return nil
	}
	for m := range members {
		if !m.ReadsNear {
			names = append(names, string(m.Name))
		}
	}
	return names
}

func ineffectiveNear(p *federation.Policy, members iter.Seq[federation.Member], exports map[federation.ServiceName][]federation.Export) (out []string) {
	if len(p.Near) == 0 {
		return nil
	}
	if old := WithoutNear(p, members); len(old) > 0 {
		out = append(out, "the release in "+firstNames(old)+" ignores near, so its callers do not follow: run `causewayctl upgrade` there")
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
	const shown = 8
	if slices.Sort(names); len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}
