package accesslog

import "time"

// The values of Entry.Type.
const (
	Request    = "request"
	Connection = "connection"
)

// Entry is one line. docs/reference/traces.md describes the fields.
type Entry struct {
	Time          time.Time `json:"time"`
	Type          string    `json:"type"`
	Side          string    `json:"side"`
	Cluster       string    `json:"cluster"`
	Gateway       string    `json:"gateway"`
	Service       string    `json:"service"`
	Pod           string    `json:"pod,omitempty"`
	Client        string    `json:"client,omitempty"`
	Protocol      string    `json:"protocol"`
	Method        string    `json:"method,omitempty"`
	Path          string    `json:"path,omitempty"`
	HTTPRule      string    `json:"http_rule,omitempty"`
	Status        int       `json:"status,omitempty"`
	GRPCStatus    string    `json:"grpc_status,omitempty"`
	Peer          string    `json:"peer,omitempty"`
	PeerGateway   string    `json:"peer_gateway,omitempty"`
	Endpoint      string    `json:"endpoint,omitempty"`
	Reason        string    `json:"reason,omitempty"`
	Attempts      int       `json:"attempts"`
	DurationMS    float64   `json:"duration_ms"`
	ConnectMS     float64   `json:"connect_ms,omitempty"`
	RequestBytes  int64     `json:"request_bytes"`
	ResponseBytes int64     `json:"response_bytes"`
	Outcome       string    `json:"outcome"`
	Error         string    `json:"error,omitempty"`
	TraceID       string    `json:"trace_id,omitempty"`
	SpanID        string    `json:"span_id,omitempty"`
}

// Milliseconds converts a duration for an Entry, to the microsecond.
func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
