package check

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/causeway-mesh/causeway/federation"
)

// Status is the outcome of a check.
type Status string

// The outcomes, from best to worst.
const (
	OK      Status = "ok"
	Warning Status = "warning" // works, but needs attention
	Skipped Status = "skipped" // could not be checked
	Failed  Status = "failed"
)

// Report is the result of all checks. Its JSON only gains fields.
type Report struct {
	// Cluster and Federation are empty without a MeshFederation.
	Cluster    string `json:"cluster,omitempty"`
	Federation string `json:"federation,omitempty"`
	// Status is the worst of the results.
	Status Status  `json:"status"`
	Groups []Group `json:"groups"`
	// Notes say what cannot be known from this cluster, whatever the user's permissions.
	Notes []string `json:"notes,omitempty"`
	// Diagnoses say why the calls to the checked service are slow or fail, one for each port. Without a service there are none.
	Diagnoses []string `json:"diagnoses,omitempty"`
}

// Group is the results on one subject.
type Group struct {
	Name    string   `json:"name"`
	Results []Result `json:"results"`
}

// Result is the outcome of one check on one thing. A check may have several.
type Result struct {
	// Check is the check's stable name.
	Check   string `json:"check"`
	Status  Status `json:"status"`
	Message string `json:"message"`
	Fix     string `json:"fix,omitempty"`
	// Advisory marks a warning about a choice of the user's, not a fault. It never changes the exit code.
	Advisory bool `json:"advisory,omitempty"`
}

// Results returns those with a status, in order.
func (r Report) Results(status Status) []Result {
	var out []Result
	for _, g := range r.Groups {
		for _, one := range g.Results {
			if one.Status == status {
				out = append(out, one)
			}
		}
	}
	return out
}

func (r *Report) add(group string, results []Result) {
	if len(results) == 0 {
		return
	}
	r.Groups = append(r.Groups, Group{Name: group, Results: results})
	for _, status := range []Status{OK, Warning, Skipped, Failed} {
		if len(r.Results(status)) > 0 {
			r.Status = status
		}
	}
}

// id is the name of a check.
type id string

func (c id) result(status Status, format string, args ...any) Result {
	return Result{Check: string(c), Status: status, Message: plain(fmt.Sprintf(format, args...))}
}

func (c id) ok(format string, args ...any) Result { return c.result(OK, format, args...) }

func (c id) warn(format string, args ...any) problem {
	return problem{c.result(Warning, format, args...)}
}

func (c id) fail(format string, args ...any) problem {
	return problem{c.result(Failed, format, args...)}
}

func (c id) skip(format string, args ...any) problem {
	return problem{c.result(Skipped, format, args...)}
}

// problem becomes a Result only by being given a fix (invariant 1).
type problem struct{ result Result }

func (p problem) fix(format string, args ...any) Result {
	p.result.Fix = plain(fmt.Sprintf(format, args...))
	return p.result
}

// ErrNoLeader is why the operator's facts are missing while no operator leads.
var ErrNoLeader = errors.New("no operator leads")

// unread is the result of a check whose facts could not be read.
func (c id) unread(err error) Result {
	p := c.skip("%v", err)
	switch {
	case errors.Is(err, ErrNoLeader):
		return p.fix("Repair the operator first.")
	case apierrors.IsForbidden(err):
		return p.fix("Ask for this permission; docs/reference/check.md#permissions lists all that the checks use.")
	case errors.Is(err, context.DeadlineExceeded):
		return p.fix("Try again, with a longer --timeout if all of it was used. To query pods, the API server must reach their kubelets, or their admin ports if you may not create pods/portforward.")
	}
	return p.fix("Try again. To query pods, you need the permissions in docs/reference/check.md#permissions, and the API server must reach their kubelets or their admin ports.")
}

// maxText bounds a message or a fix, in characters.
const maxText = 1000

// plain makes text from peers and objects safe for a terminal (invariant 4).
func plain(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	runes := []rune(strings.Join(words, " "))
	if len(runes) > maxText {
		return string(runes[:maxText-3]) + "..."
	}
	return string(runes)
}

// maxNames is how many names a message lists.
const maxNames = 8

func list(names []string) string { return federation.Abridge(names, ", ", maxNames) }
