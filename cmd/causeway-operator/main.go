// Command causeway-operator is a cluster's operator: it reconciles Causeway's
// objects, gossips for the cluster, reads and writes the policy
// store, computes the route table and feeds the gateways. `causeway-operator
// store` is a policy store for try-outs and small fleets.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/federation/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := command().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "causeway-operator:", err)
		os.Exit(1)
	}
}

func command() *cobra.Command {
	o := defaultOptions()
	cmd := &cobra.Command{
		Use:   "causeway-operator",
		Short: "Run Causeway's control plane for one cluster",
		Long: `Run Causeway's control plane for one cluster. The operator reconciles Causeway's
objects, exchanges health with other clusters by gossip, reads and writes the policy
store, and sends route tables to the cluster's gateways. Its replicas elect one leader.

A flag overrides the environment variable in parentheses. These variables have no flag:

  CAUSEWAY_FAULT_MEANS   how drills may drop traffic: a comma-separated list of
                         SocketFilter, MinTTL and HeldBytes, or None (default: all)
  CAUSEWAY_PROXY, CAUSEWAY_NO_PROXY, CAUSEWAY_PROXY_CREDENTIALS
                         http://host:port of a proxy for connections to other clusters
                         and the policy store, the addresses that bypass it, and a
                         directory with the files username and password
  CAUSEWAY_LIFT_DELAY    how long a deleted policy's access and residency rules stay in
                         force for other exporters, from 2s to 1h (default: 45s)
  CAUSEWAY_TENANT_LABELS, CAUSEWAY_TENANT_LABELS_FROM_NAMESPACE
                         labels for the objects that it creates in other namespaces, as
                         key=value, and keys to copy from the namespace; comma-separated
  HTTPS_PROXY            (or https_proxy) without CAUSEWAY_PROXY, a proxy for the policy
                         store alone; drills cannot cut that connection then
  GOGC                   Go's garbage collection target (default: 50)`,
		Example:       "  causeway-operator --kubeconfig ~/.kube/config --replica operator-1 --pod-ip 10.0.0.7",
		Version:       version.String(),
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE:          func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), o) },
	}
	o.bind(cmd.Flags())
	cmd.AddCommand(storeCommand(), checkUpgradeCommand(), crdsCommand(), cleanupCommand(), keepReplicasCommand())
	return cmd
}

// logger writes JSON lines to standard error.
func logger(level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("--log-level %q: want debug, info, warn or error", level)
	}
	return slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: l})), nil
}
