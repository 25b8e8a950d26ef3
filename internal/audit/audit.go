package audit

import (
	"context"
	"log/slog"
	"strings"
	"time"
)

// Message is the message of every record, and the key of the group that holds its fields.
const Message = "audit"

// MaxField is the length in bytes beyond which a text field is cut.
const MaxField = 1024

// Kind is what an event is about.
type Kind string

// The kinds of events.
const (
	KindJoin     Kind = "join"
	KindRemoval  Kind = "removal"
	KindCharter  Kind = "charter"
	KindRotation Kind = "rotation"
	KindExport   Kind = "export"
	KindPolicy   Kind = "policy"
	KindDrain    Kind = "drain"
	KindDrill    Kind = "drill"
	// KindAccess is a connection, flow or request that a gateway has refused, or would have.
	KindAccess Kind = "access"
)

// Action is what has happened.
type Action string

// The actions. docs/reference/trust.md#audit-records says which kind has which.
const (
	Admitted    Action = "admitted"
	Removed     Action = "removed"
	Applied     Action = "applied"
	Withdrawn   Action = "withdrawn"
	Started     Action = "started"
	Published   Action = "published"
	Activated   Action = "activated"
	Retired     Action = "retired"
	Finished    Action = "finished"
	Refused     Action = "refused"
	WouldRefuse Action = "would-refuse"
)

// Record is one event. No field may hold a secret: name a token or a key by its ID.
type Record struct {
	Kind   Kind
	Action Action
	// Cluster is the cluster whose process writes the record.
	Cluster string
	// Actor is the cluster that caused the event. For a known caller it is
	// "<cluster>/<namespace>/<service account>". Empty: unknown.
	Actor string
	// Object is what the event happened to, as Object formats it.
	Object string
	// Reason is the cause in one CamelCase word, like a condition's reason.
	Reason string
	// Detail is a sentence for people.
	Detail string
	// Count is the number of like events that a rate-limited record stands for. Zero means one.
	Count uint64
}

// Object names the object of a record: "Cluster/eu-west", "ServiceExport/shop/checkout". It leaves out
// empty parts, such as the namespace of a cluster-scoped object.
func Object(kind string, parts ...string) string {
	for _, part := range parts {
		if part != "" {
			kind += "/" + part
		}
	}
	return kind
}

// Write writes r to log, which may be nil. It goes past the log's level, so that a quieter log loses no record.
func Write(log *slog.Logger, r Record) {
	if log == nil {
		return
	}
	line := slog.NewRecord(time.Now(), slog.LevelInfo, Message, 0)
	line.AddAttrs(slog.Group(Message,
		text("kind", string(r.Kind)),
		text("action", string(r.Action)),
		text("cluster", r.Cluster),
		text("actor", r.Actor),
		text("object", r.Object),
		text("reason", r.Reason),
		text("detail", r.Detail),
		slog.Uint64("count", max(r.Count, 1)),
	))
	_ = log.Handler().Handle(context.Background(), line) // a log that cannot be written cannot report that
}

func text(key, value string) slog.Attr {
	if len(value) > MaxField {
		value = strings.ToValidUTF8(value[:MaxField], "")
	}
	return slog.String(key, value)
}
