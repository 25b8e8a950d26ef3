package accident

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Moment is a place in the order of a Record's events.
type Moment int

// Record has the events of one history, and judges each served call by them. Its zero value is ready for use.
type Record struct {
	mu         sync.Mutex
	events     []string
	forbidden  map[Route]prohibition
	violations []*violation
	served     int
}

type prohibition struct {
	rule  Rule
	since Moment
}

// violation stands for all calls that have broken one rule on one route.
type violation struct {
	rule  Rule
	route Route
	// first is when the first of them ended.
	first Moment
	calls int
}

// Now is the Moment of a call that begins.
func (r *Record) Now() Moment {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Moment(len(r.events))
}

// Note adds an event that changes no rule.
func (r *Record) Note(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

// Begin is called before an act that leads to a state. What that state allows is no longer forbidden.
func (r *Record) Begin(a Act, next State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, a.String())
	for route := range r.forbidden {
		if next.Forbids(route) == "" {
			delete(r.forbidden, route)
		}
	}
}

// Hold is called once calls have shown a state. What it forbids counts for the calls that begin from now on.
func (r *Record) Hold(s State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, "    calls show it")
	if r.forbidden == nil {
		r.forbidden = map[Route]prohibition{}
	}
	for _, route := range routes() {
		if _, is := r.forbidden[route]; !is && s.Forbids(route) != "" {
			r.forbidden[route] = prohibition{s.Forbids(route), Moment(len(r.events))}
		}
	}
}

// Pending reports whether a state forbids a route that does not count as forbidden yet.
func (r *Record) Pending(s State) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(routes(), func(route Route) bool {
		_, is := r.forbidden[route]
		return !is && s.Forbids(route) != ""
	})
}

func routes() (all []Route) {
	for _, from := range Clusters() {
		for _, to := range Clusters() {
			all = append(all, Route{from, to})
		}
	}
	return all
}

// Served judges a call that has just been answered.
func (r *Record) Served(route Route, began Moment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served++
	if p, is := r.forbidden[route]; is && p.since <= began {
		r.violate(p.rule, route)
	}
}

// Violate adds a call that has broken a rule, although its route is not forbidden.
func (r *Record) Violate(rule Rule, route Route) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.violate(rule, route)
}

func (r *Record) violate(rule Rule, route Route) {
	i := slices.IndexFunc(r.violations, func(v *violation) bool { return v.rule == rule && v.route == route })
	if i < 0 {
		i, r.violations = len(r.violations), append(r.violations, &violation{rule: rule, route: route, first: Moment(len(r.events))})
	}
	r.violations[i].calls++
}

// Broken returns the rules that calls have broken.
func (r *Record) Broken() (rules []Rule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.violations {
		if !slices.Contains(rules, v.rule) {
			rules = append(rules, v.rule)
		}
	}
	return rules
}

// Calls is the number of served calls that have been judged.
func (r *Record) Calls() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.served
}

// String lists the events, with each violation at the place of its first call.
func (r *Record) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text strings.Builder
	for i, event := range r.events {
		fmt.Fprintln(&text, event)
		for _, v := range r.violations {
			if v.first == Moment(i+1) {
				fmt.Fprintf(&text, "    VIOLATION: %s: %s has answered %d calls from %s\n", v.rule, v.route.To, v.calls, v.route.From)
			}
		}
	}
	return text.String()
}
