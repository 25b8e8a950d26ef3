package cleanup

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/retry"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
)

// removeForwarding undoes `causewayctl dns install`. An account that may not look into
// kube-system, as the hook's with dns.enabled=false, is told so and goes on.
func (r run) removeForwarding(ctx context.Context) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		plan, err := clusterdns.PlanRemove(ctx, r.client, r.cfg.Namespace)
		if apierrors.IsForbidden(err) {
			r.cfg.Say("this account may not read the configuration of the cluster's DNS: if it forwards %s, run `causewayctl dns remove`", clusterdns.Zone)
			return nil
		}
		if err != nil {
			return err
		}
		for _, change := range plan.Changes {
			r.cfg.Say("removing the forwarding of %s from %s", clusterdns.Zone, change)
			if err := change.Apply(ctx, r.client); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("removing the forwarding of %s: %w", clusterdns.Zone, err)
	}
	return nil
}
