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
		Long: `Change the active cluster of a service whose RoutingPolicy has spec.active. Gateways
deliver its calls only to the active cluster. All other clusters are fenced. The new
cluster must export the service and have a ready pod of it. The command first fences the
old cluster, which ends its connections. The new cluster cannot serve until the old one
has confirmed that, or the old one's lease (spec.active.lease) has run out. The command
prints each step. If you interrupt it, the promotion continues, and you can run the same
command to watch it again.

While the old cluster is still serving, the new cluster's gateways run a preflight check:
they run the export's health check or, if it has none, connect to its pods. If the new
cluster fails that check and the old one passes it, the promotion is refused. It is
also refused while a Service leads the old cluster's clients to its pods past the gateways.

If the export has a primary check, the new cluster starts serving only when a pod passes
it, so promote the database while the command waits. If the export has no primary check,
use --pause, which stops the promotion once all clusters are fenced. Promote the database
then, and run the command again without --pause. See docs/guide/databases.md.

A promotion raises spec.active.promotion by one, or by two if you use --pause and then
finish it. The operator refuses a manifest with an older number from then on. Copy the
cluster and the number into your manifest.

Set --context to the cluster that has the policy. If that cluster is down, use another
author (a cluster that may change the federation), which adopts the policy unless it has
a copy. A promotion needs a working policy store.`,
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
	p.BoolVar(&r.Pause, "pause", false, "stop after the old cluster has stopped serving, before the new one starts")
	p.BoolVar(&r.Adopt, "adopt", false, "move the policy to this cluster, although the cluster that published it is not known to be down")
	p.BoolVar(&r.SkipDial, "skip-dial", false, "promote even if the pods of the new cluster do not answer or fail their health check, or if services that would move there with this one fail their preflight check")
	p.BoolVar(&r.AllowUnbound, "allow-unbound", false, "promote although the old cluster's exported Service is not bound, because no client there uses its cluster-local name")
	p.DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}

func unfenceCommand(f *flags) *cobra.Command {
	timeout := amendTimeout
	cmd := &cobra.Command{
		Use:   "unfence NAMESPACE/SERVICE",
		Short: "Let every exporting cluster serve a service that had one active cluster",
		Long: `Let all exporting clusters serve a service that had one active cluster. The other
clusters stay fenced (their gateways refuse its calls) when the RoutingPolicy is deleted
or loses spec.active, so that an accidental deletion, such as a GitOps prune, cannot make
an old primary serve again. This command lifts that fence. Before you run it, unexport
the service from every cluster that must not serve it.

If an export shows a sign of data, such as a writable volume or a database's port, only
the active cluster serves afterwards, unless a RoutingPolicy says where calls go. See
docs/reference/active.md.

The command refuses while a RoutingPolicy still sets spec.active for the service. Set
--context to any author (a cluster that may change the federation).`,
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
