package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

// checkUpgradeCommand is what the chart runs before an upgrade changes anything.
func checkUpgradeCommand() *cobra.Command {
	var kubeconfig, namespace, valuesJSON, acceptedSince string
	within := time.Minute
	cmd := &cobra.Command{
		Use:   "check-upgrade",
		Short: "Fail if an upgrade to this version skips a release, or changes how an object behaves",
		Long: `Fail if an upgrade to this version skips a release, or changes how an object behaves. It
lists each such object, with what to do about it. It also fails if --values would change
the volume of the built-in policy store. The command changes nothing.
The Helm chart runs this before an upgrade; causewayctl upgrade runs the same check.`,
		Example: "  causeway-operator check-upgrade --kubeconfig ~/.kube/config",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var values upgrade.Values
			if err := json.Unmarshal([]byte(valuesJSON), &values); err != nil {
				return fmt.Errorf("--values: want the chart values as a JSON object: %w", err)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), within)
			defer cancel()
			c, err := directClient(kubeconfig)
			if err != nil {
				return err
			}
			if err := upgrade.CheckStore(ctx, c, namespace, values); err != nil {
				return err
			}
			from, err := upgrade.ReadInstalled(ctx, c, namespace)
			if err != nil {
				return err
			}
			if from.NewerThan(version.Current()) {
				say(cmd)("this is a step back, which is not checked: see CHANGELOG.md of the installed release")
				return nil
			}
			if err := upgrade.CheckStep(from, version.Current()); err != nil {
				return err
			}
			latest := version.Latest().Number
			changes, err := upgrade.Find(ctx, c, from)
			if err != nil && acceptedSince != latest {
				return fmt.Errorf("%w. To upgrade without knowing what changes, set the chart value hooks.acceptChangesSince=%s", err, latest)
			}
			if err := changes.Refusal(acceptedSince == latest, "set the chart value hooks.acceptChangesSince="+latest); err != nil {
				return err
			}
			say(cmd)("%sthe upgrade may go on", changes)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&kubeconfig, "kubeconfig", "", "path to the cluster's kubeconfig file (default: the pod's service account)")
	f.StringVar(&namespace, "namespace", "causeway-system", "namespace in which Causeway is installed")
	f.StringVar(&valuesJSON, "values", "{}", "the chart values after the upgrade, as `JSON`")
	f.StringVar(&acceptedSince, "accept-changes-since", "", "the installed `release`, to accept the listed changes of behaviour")
	f.DurationVar(&within, "timeout", within, "time limit for the whole command")
	return cmd
}
