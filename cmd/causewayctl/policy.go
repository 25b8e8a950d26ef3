package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
)

func policyCommand(f *flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "policy",
		Short: "List all policies, and adopt or delete one that another cluster published",
		Long: `List the policies of all authors (the clusters that may change the federation), and adopt
or delete a policy that another author has published. This works even if that author is
down, was removed or has left. That author's policies stay in force until you adopt or
delete them, unless you gave --drop policies to "causewayctl cluster remove". To adopt or
delete a policy, set --context to an author. Change and delete this cluster's own
policies with kubectl.`,
		Example: "  causewayctl policy list --context eu-west\n  causewayctl policy adopt shop/checkout --context eu-west",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(policyListCommand(f), policyAdoptCommand(f), policyDeleteCommand(f))
	return cmd
}

func policyListCommand(f *flags) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the policies, defaults, export rules and drains of all authors",
		Long: `List the policies, defaults, export rules and drains of all authors (the clusters that
may change the federation), as this cluster sees them. If the cluster that published an
entry has left, was removed or is no longer an author, the column KEPT BY names the
author that inherited the entry. The entries Access.SERVICE and Residency.SERVICE are
kept rules, which have outlived their objects.`,
		Example: "  causewayctl policy list --context eu-west",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			now, err := f.authority(cmd.Context(), "")
			if err != nil {
				return err
			}
			return f.print(now.Values, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, "NAME\tORIGIN\tKEPT BY\tSAYS")
				for _, v := range now.Values {
					if v.LosesTo != "" {
						v.Says = "CONFLICT, loses to " + v.LosesTo + ": " + v.Says
					}
					_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", v.Title(), v.Origin, cmp.Or(v.Heir, "-"), v.Says)
				}
			})
		},
	}
}

// policyChange completes a command that acts on another author's policy.
func policyChange(f *flags, cmd *cobra.Command, do func(context.Context, amend.Author, policyadopt.Target) error) *cobra.Command {
	var target policyadopt.Target
	timeout := amendTimeout
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		target.Title = args[0]
		return asAuthor(cmd.Context(), f, timeout, func(ctx context.Context, a amend.Author) error { return do(ctx, a, target) })
	}
	cmd.Flags().StringVar(&target.Origin, "origin", "", "the cluster that published the policy, if several have one of that name")
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}

func policyAdoptCommand(f *flags) *cobra.Command {
	return policyChange(f, &cobra.Command{
		Use:   "adopt NAMESPACE/NAME",
		Short: "Make another author's policy this cluster's own",
		Long: `Move a policy to this cluster from another author (a cluster that may change the
federation). The command creates a RoutingPolicy with the same rules as the version in
force, waits until it is published, and then deletes the other author's. Its residency
rule holds throughout. The copy has no rollout plan, and its orders and weights omit
regions and clusters that have left the federation. The copy is the newest policy, so it
loses a conflict with an equally specific one.

If this cluster has a RoutingPolicy of that name already, that one takes over, provided
that it keeps the residency rule, spec.active and their targets. In the other author, the
original policy shows the reason Superseded.`,
		Example: "  causewayctl policy adopt shop/checkout --context eu-west",
	}, policyadopt.Adopt)
}

func policyDeleteCommand(f *flags) *cobra.Command {
	var yes bool
	cmd := policyChange(f, &cobra.Command{
		Use:   "delete NAMESPACE/NAME|defaults|exporters [--yes]",
		Short: "Take another author's policy out of force",
		Long: `Delete a policy, the default routing rules (defaults) or the limits on who may export
(exporters) that another author has published. An author is a cluster that may change the
federation. Members that reach the policy store stop applying them, including any
residency rule. The command refuses to delete the only policy that names a service's
current active cluster: adopt that policy, and then delete it with kubectl. It also ends a
kept rule of any cluster, such as shop/Access.checkout or shop/Residency.checkout. Without
--yes, the command only says what would end, and exits with 1.`,
		Example: "  causewayctl policy delete shop/checkout --context eu-west --yes",
	}, func(ctx context.Context, a amend.Author, t policyadopt.Target) error {
		return policyadopt.Delete(ctx, a, t, yes)
	})
	cmd.Flags().BoolVar(&yes, "yes", false, "delete; without it, only say what would end")
	return cmd
}
