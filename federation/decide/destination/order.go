package destination

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// maxAfter is how many failures a finding can name. Further ones stand until their own source withdraws them.
const maxAfter = 16

// Failures names the failures of a port in a cluster. A test that begins now gives them to its findings as After.
func (e Evidence) Failures(port federation.ServicePort, cluster federation.ClusterName) federation.FindingIDs {
	var ids []string
	for _, f := range e.byPort[port] {
		if f.Cluster == cluster && f.clearable() && !slices.Contains(ids, f.id()) {
			ids = append(ids, f.id())
		}
	}
	return federation.FindingIDs(strings.Join(ids[:min(len(ids), maxAfter)], " "))
}

// clearable says whether f is a failure that a later finding may replace. Callers withdraw theirs by themselves.
func (f finding) clearable() bool { return f.Failure != "" && f.origin != byCallers }

// follows says whether the test behind f began when the failure earlier was known.
func (f finding) follows(earlier finding) bool {
	return f.After != "" && earlier.clearable() && strings.Contains(string(f.After), earlier.id())
}

// id is the same for all findings of one run or look, which become known together.
func (f finding) id() string {
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, f.source, "/", f.At.UnixNano())))
}
