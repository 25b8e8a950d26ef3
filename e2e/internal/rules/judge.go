package rules

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// History has each caller's calls, in the order of their starts.
type History map[Caller][]load.Result

// settledCalls is how many calls in a row must end as they should. They pass every gateway of a cluster, as a rule.
const settledCalls = 6

// server is the cluster that has answered a call, or "" if the call has failed.
func server(r load.Result) string {
	if r.Err != nil {
		return ""
	}
	cluster, _, _ := strings.Cut(r.Served, "/")
	return cmp.Or(cluster, "a pod without a name")
}

// serves is the cluster that should answer a caller now, or "" if none may.
func (s Setting) serves(c Caller) string {
	switch {
	case c.Service == Fenced:
		return cmp.Or(s.Successor, s.Active)
	case c.Cluster == s.Home:
		return s.Home
	}
	return ""
}

// Settled returns nil if the last calls of each caller in h began after a moment, and ended as they should. A history
// in which every call fails breaks no rule, so a story waits for this too.
func (s Setting) Settled(h History, since time.Time) error {
	for caller, calls := range h {
		if calls = after(calls, since); len(calls) < settledCalls {
			return fmt.Errorf("%s: only %d calls have ended", caller, len(calls))
		}
		for _, r := range calls[len(calls)-settledCalls:] {
			if want := s.serves(caller); server(r) != want {
				return errors.Join(fmt.Errorf("%s: answered by %q, want %q", caller, server(r), want), r.Err)
			}
		}
	}
	return nil
}

// Judge returns each rule that a call since a moment has broken.
func (s Setting) Judge(h History, since time.Time) error {
	var broken []error
	var writes []load.Result
	for caller, calls := range h {
		if calls = after(calls, since); caller.Service == Fenced {
			writes = append(writes, calls...)
			continue
		}
		forbidden := func(r load.Result) bool { return r.Err == nil && server(r) != s.serves(caller) }
		if i := slices.IndexFunc(calls, forbidden); i >= 0 {
			broken = append(broken, fmt.Errorf("a forbidden call: %s was answered by %s at %s", caller, calls[i].Served, clock(calls[i].Scheduled)))
		}
	}
	return errors.Join(append(broken, s.OneWriter(writes))...)
}

// OneWriter returns an error unless Active has answered the calls, then Successor, and never another cluster or both.
func (f Fence) OneWriter(calls []load.Result) error {
	var opened time.Time // when Successor's first answer arrived
	for _, r := range calls {
		if r.Err != nil || server(r) == f.Active {
			continue
		}
		ended := r.Scheduled.Add(r.Latency)
		if server(r) != f.Successor || ended.Before(f.Asked) {
			return fmt.Errorf("two writers: %s answered at %s without a promotion", r.Served, clock(ended))
		}
		if opened.IsZero() || ended.Before(opened) {
			opened = ended
		}
	}
	if opened.IsZero() {
		return nil
	}
	for _, r := range after(calls, opened) {
		if server(r) == f.Active {
			return fmt.Errorf("two writers: %s answered a call of %s, and %s its first at %s", r.Served, clock(r.Scheduled), f.Successor, clock(opened))
		}
	}
	return nil
}

func after(calls []load.Result, moment time.Time) []load.Result {
	return slices.DeleteFunc(slices.Clone(calls), func(r load.Result) bool { return !r.Scheduled.After(moment) })
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }
