package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/promote"
	"github.com/causeway-mesh/causeway/federation"
)

func promoteCommand(f *flags) *cobra.Command {
	var r promote.Request
	timeout := federation.MaxActiveLease + amendTimeout
	cmd := &cobra.Command{
		Use:   "promote NAMESPACE/SERVICE --to CLUSTER",
		Short: "Make another cluster the only one that serves a service",
		Long: `Make another cluster the active one of a service whose RoutingPolicy has spec.active. The old
cluster closes and ends its connections. The new one opens when the old one has
acknowledged that, or when its lease has run out. The command prints each step. If it is
interrupted, the promotion goes on, and the same command follows it again.

While the old cluster serves, the new one's gateways first run the export's health check, or
else dial its pods. If that fails, nothing is closed.

If the export has a primary check, the new cluster opens only when a pod passes it: promote
the database while the command waits. Without one, use --pause, which stops when no cluster
serves. Promote the database then, and run the command again without --pause. See
docs/guide/databases.md.

Each step raises spec.active.promotion, and an older manifest is refused from then
on. Copy the cluster and the number into your manifest.

--context is the cluster that has the policy. If that cluster is down, any other author
will do, and adopts the policy.`,
		Example: "  causewayctl promote shop/orders-db --to eu-west --pause\n  causewayctl promote shop/orders-db --to eu-west",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.Service, err = federation.ParseServiceName(args[0]); err != nil {
				return err
			}
			if r.To == "" {
				return errors.New("--to is missing: name the cluster that is to serve")
			}
			return asAuthor(cmd.Context(), f, timeout, func(ctx context.Context, a amend.Author) error { return promote.Run(ctx, a, r) })
		},
	}
	p := cmd.Flags()
	p.StringVar(&r.To, "to", "", "the cluster that is to serve")
	p.BoolVar(&r.Pause, "pause", false, "stop after the old cluster has closed, before the new one opens")
	p.BoolVar(&r.Adopt, "adopt", false, "adopt another author's policy, although that author is not known to be down")
	p.BoolVar(&r.SkipDial, "skip-dial", false, "close a cluster that serves although the new one does not answer, or fails its health check, or although services that would follow it fail there")
	p.DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}

func unfenceCommand(f *flags) *cobra.Command {
	timeout := amendTimeout
	cmd := &cobra.Command{
		Use:   "unfence NAMESPACE/SERVICE",
		Short: "Let every exporter serve a service that had an active cluster",
		Long: `Lift a fence that has outlived its policy. A fence stays when
its RoutingPolicy is deleted or loses spec.active, because a prune must not open an old
primary. Afterwards every exporter serves, so first unexport those that must not.

It refuses while a RoutingPolicy still sets spec.active for the service. --context is any
author.`,
		Example: "  causewayctl unfence shop/orders-db --context eu-west",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			service, err := federation.ParseServiceName(args[0])
			if err != nil {
				return err
			}
			return asAuthor(cmd.Context(), f, timeout, func(ctx context.Context, a amend.Author) error { return promote.Unfence(ctx, a, service) })
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}
