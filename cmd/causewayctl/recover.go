package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/recovery"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/version"
)

func recoverCommand(f *flags) *cobra.Command {
	var (
		o       recovery.Options
		lost    []string
		timeout = 10 * time.Minute
	)
	cmd := &cobra.Command{
		Use:   "recover [CONTEXT...]",
		Short: "Start a new policy store from what the surviving clusters have saved",
		Long: `Start a new built-in policy store in the cluster of --context, after the old store has lost
its only member or its majority. The arguments are the contexts of the other survivors.
The new store gets the newest values that any of them has saved, so every policy stays
in force. The cluster of --context becomes an author. A service whose active cluster has
survived resumes by itself, and the others wait for "causewayctl promote".

The clusters in --lost must be switched off. Nobody can tell a lost cluster from one that
is only cut off, and a database that still runs there would become a second primary. The
command refuses while a survivor reaches the old store, or hears a cluster in --lost.

A lost cluster keeps its name. When it runs again, it serves no service that has an active
cluster. To take it back, run the command without --lost, with the new store's cluster as
--context and the returned cluster as the argument. That also adds a survivor that you left
out, and gives a new certificate to a member that has lost its Secret causeway-store.

Without --yes, the command only says what it would do, and exits with 1. If it is
interrupted, run it again. See docs/reference/recovery.md.`,
		Example: `  # us-east ran the store, and is off.
  causewayctl recover --lost us-east --context us-west eu-west --yes
  # us-east runs again.
  causewayctl recover --context us-west us-east --yes`,
		RunE: func(cmd *cobra.Command, args []string) error {
			contexts := append([]string{f.context}, args...)
			switch {
			case slices.Contains(contexts, ""):
				return errors.New("a context is empty: give the cluster that is to run the store with --context, and the others as arguments")
			case timeout <= 0:
				return fmt.Errorf("--timeout %s: want more than 0", timeout)
			}
			var clusters []recovery.Cluster
			for _, name := range contexts {
				config, err := f.rest(name)
				if err != nil {
					return err
				}
				kube, err := client.New(config, client.Options{Scheme: controllers.Scheme()})
				if err != nil {
					return fmt.Errorf("context %s: %w", name, err)
				}
				clusters = append(clusters, recovery.Cluster{Context: name, Kube: kube, Release: release.New(config, version.Version)})
			}
			for _, name := range lost {
				o.Lost = append(o.Lost, federation.ClusterName(strings.TrimSpace(name)))
			}
			o.Say = func(format string, args ...any) { say(f.out, format, args...) }
			o.Step = func(format string, args ...any) { say(cmd.ErrOrStderr(), format, args...) }
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return recovery.Run(ctx, clusters, o)
		},
	}
	p := cmd.Flags()
	p.StringSliceVar(&lost, "lost", nil, "names of the clusters that are switched off")
	p.StringVar(&o.StorageClass, "storage-class", "", "StorageClass of the new store's volume (default: the cluster's default)")
	p.BoolVar(&o.Yes, "yes", false, "recover; without it, only say what would happen")
	p.BoolVar(&o.DryRun, "dry-run", false, "say what would happen, and exit with 0 if the command would go ahead")
	p.DurationVar(&timeout, "timeout", timeout, "time limit for the whole command")
	return cmd
}
