package main

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/failback"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func failbackCommand(f *flags) *cobra.Command {
	var namespace string
	var r failback.Request
	timeout := applyTimeout
	cmd := &cobra.Command{
		Use:   "failback SERVICE",
		Short: "Let traffic return to a cluster that is held after a failure",
		Long: `Release the clusters that a RoutingPolicy with manual failback holds. They are checked first,
and traffic then returns in steps. Nothing is released while one of them fails.

The command raises spec.failback.release, which ends the holds of all the policy's services.
If that is more than SERVICE, it asks for --all. --context is an author that has the policy.
The role admin or edit in the service's namespace is enough.`,
		Example: "  causewayctl failback shop/checkout",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.Service, err = f.qualified(args[0], namespace); err != nil {
				return err
			}
			r.Status = func(ctx context.Context) (explain.Status, error) {
				op, err := f.leader(ctx, f.context)
				if err != nil {
					return explain.Status{}, err
				}
				return op.Status(ctx)
			}
			return asAuthor(cmd.Context(), f, timeout, func(ctx context.Context, a amend.Author) error {
				released, err := failback.Run(ctx, a, r)
				if err != nil {
					return err
				}
				return f.print(map[string][]explain.Hold{"released": released}, func(io.Writer) {})
			})
		},
	}
	namespaceFlag(cmd, &namespace)
	cmd.Flags().BoolVar(&r.All, "all", false, "also release the other services of the same policy")
	cmd.Flags().BoolVar(&r.SkipChecks, "skip-checks", false, "release even if a held cluster fails; one that goes on failing is held again")
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}
