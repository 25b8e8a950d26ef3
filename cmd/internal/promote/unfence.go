package promote

import (
	"context"
	"fmt"
	"strings"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/federation"
)

// Unfence revokes the fences of a service that have outlived their policies. It can be repeated.
func Unfence(ctx context.Context, a amend.Author, service federation.ServiceName) error {
	now, err := a.Ready(ctx, "")
	if err != nil {
		return err
	}
	fences := policyadopt.Fences(now, service)
	if len(fences) == 0 {
		a.Say("no policy or kept fence names an active cluster for %s", service)
		a.Say("if its exporters refuse calls all the same, its policy was lost: apply one with a higher spec.active.promotion, delete it, and run this command again")
		return nil
	}
	for ; len(fences) > 0; fences = policyadopt.Fences(now, service) { // a revocation can uncover an heir's older copy
		var change federation.Amendment
		for _, v := range fences {
			if !v.KeptFence {
				return fmt.Errorf("nothing was lifted: RoutingPolicy %s of %s still sets spec.active for %s; remove the field or the policy first, in Git too, "+
					"after `causewayctl policy adopt` if that author is gone", v.Title(), v.Origin, service)
			}
			change.Revoke = append(change.Revoke, v.Revocation())
		}
		if rivals := fences[0].Rivals; len(rivals) > 0 {
			return fmt.Errorf("nothing was lifted: the copy of %s in %s would serve, and may lack the data of %s; wait until that cluster is back and runs this release, "+
				"or end its export, or apply a RoutingPolicy with `regions` or `clusters` if any copy may serve", service, strings.Join(rivals, " and "), fences[0].Active)
		}
		if now, err = a.Amend(ctx, change); err != nil {
			return err
		}
	}
	a.Say("the fence of %s is lifted, and every exporter may serve that is no second copy of its data", service)
	return nil
}
