package federation

import (
	"context"
	"time"

	"k8s.io/client-go/discovery"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
)

// crdsInterval is how long an answer about the CRDs is used, and how long one is waited for.
const crdsInterval = 2 * time.Second

// crdsReporter writes the condition CRDsInstalled. Without a server it writes nothing.
type crdsReporter struct {
	server discovery.DiscoveryInterface
	asked  time.Time
	last   finding.Finding
}

// write leaves the condition as it is while the API server does not answer.
func (r *crdsReporter) write(ctx context.Context, f *api.MeshFederation, now time.Time) {
	if r.server != nil && now.Sub(r.asked) >= crdsInterval {
		ctx, cancel := context.WithTimeout(ctx, crdsInterval)
		defer cancel()
		r.asked = now
		if absent, err := kinds.FindAbsent(ctx, r.server); err == nil && absent.String() == "" {
			r.last = finding.True(api.ReasonInstalled, "the CRDs of Causeway and of the MCS API are served")
		} else if err == nil {
			r.last = finding.False(api.ReasonCRDMissing, absent.String())
		}
	}
	if r.last.Reason != "" {
		r.last.Write(f, api.ConditionCRDsInstalled)
	}
}
