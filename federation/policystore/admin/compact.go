package admin

import (
	"fmt"
	"strings"
)

// plentyRevisions is more history than any compaction that works leaves by itself.
const plentyRevisions = 100_000

// Compaction is how much history a store keeps, and how much of it somebody still needs.
type Compaction struct {
	Revision int64 `json:"revision"`
	// Oldest is the lowest revision that can still be read.
	Oldest int64 `json:"oldest"`
	// Applied is what each cluster's presence says it has applied, the lowest first.
	Applied []Applied `json:"applied"`
	// Away are registered clusters without presence: they will read everything anew, so
	// they need no history.
	Away []string `json:"away"`
}

// Applied is the revision that a cluster's routes stand for.
type Applied struct {
	Cluster  string `json:"cluster"`
	Revision int64  `json:"revision"`
}

// MayCompactTo is the highest revision to compact to without sending a present cluster
// back to a full read; 0 if nobody is present.
func (c Compaction) MayCompactTo() int64 {
	if len(c.Applied) == 0 {
		return 0
	}
	return min(c.Applied[0].Revision, c.Revision)
}

// Findings are what to say about it. Pure.
func (c Compaction) Findings() []Finding {
	var out []Finding
	kept := c.Revision - c.Oldest
	switch {
	case kept > plentyRevisions:
		out = append(out, Finding{Warning, fmt.Sprintf("%d revisions are kept: automatic compaction seems to be off", kept),
			"start etcd with --auto-compaction-mode=periodic --auto-compaction-retention=1h, as `causeway-operator store` does, or compact by hand"})
	case c.Oldest <= 1:
		out = append(out, Finding{Note, "nothing has been compacted yet", fmt.Sprintf("nothing, if the store is younger than its retention; look again, and act if more than %d revisions are kept", plentyRevisions)})
	}
	for _, a := range c.Applied {
		if a.Revision < c.Oldest-1 {
			out = append(out, Finding{Warning, fmt.Sprintf("cluster %s has applied revision %d, and history begins at %d: if its watch breaks now, it has to list all keys again", a.Cluster, a.Revision, c.Oldest),
				"see why it lags (causewayctl status --context " + a.Cluster + "); keep more history if this is usual"})
		}
	}
	if len(c.Away) > 0 {
		out = append(out, Finding{Note, "registered and not present: " + strings.Join(c.Away, ", "), "nothing: each reads everything when it is back; take one that is gone for good out with `causewayctl store remove-cluster`"})
	}
	return out
}
