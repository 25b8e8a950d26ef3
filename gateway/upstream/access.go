package upstream

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// denials tells a client that no cluster allows from one that an allowing cluster has failed.
type denials struct {
	by       []federation.ClusterName
	failedAt federation.ClusterName // of the last failure that was no denial
}

// has says whether a cluster has denied the client. Its other gateways have the same rules.
func (d *denials) has(c federation.ClusterName) bool { return slices.Contains(d.by, c) }

// note records why a cluster has not taken the client, and says whether that was a denial.
func (d *denials) note(c federation.ClusterName, err error) bool {
	if !Denied(err) {
		d.failedAt = c
		return false
	}
	d.by = append(d.by, c)
	return true
}

// cause is the error of a search without success. last is its last failure that was no denial.
func (d *denials) cause(last error) error {
	if len(d.by) > 0 && (d.failedAt == "" || d.has(d.failedAt)) {
		return tunnel.ErrDenied
	}
	return last
}
