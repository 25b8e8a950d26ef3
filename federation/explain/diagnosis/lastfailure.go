package diagnosis

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/table"
)

// lastFailure is how a target's pods have last failed. Once its calls have moved, most windows have no try that would tell.
type lastFailure struct {
	kind    table.ErrorKind
	subject string
	// at is the last time that a window showed it.
	at time.Duration
}

// keepFailure notes the kind of a finding for later windows.
func (e *examination) keepFailure(f *finding) {
	if b := e.port.targets[f.cluster]; b != nil && f.cause == explain.CausePodsFail && f.kind != table.ErrorUnknown {
		b.failure = lastFailure{kind: f.kind, subject: e.kindSubject(f), at: e.in.Now}
	}
}

// recallFailure gives a finding the kind of its cluster's latest failure, if a window has shown that one.
func (e *examination) recallFailure(f *finding, ago time.Duration) {
	if kept := e.baseline(f.cluster).failure; kept.kind != table.ErrorUnknown && kept.at >= e.in.Now-ago {
		f.kind, f.recalled = kept.kind, kept.subject
	}
}
