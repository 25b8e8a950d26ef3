// Command causewayctl inspects and operates a Causeway federation. It holds flags, wiring and
// printing: every routing decision that it shows was made by a cluster's operator.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/federation/version"
)

func main() {
	log.SetLogger(logr.Discard()) // without one, a client that is made after 30 s prints a stack trace
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := command(os.Stdout).ExecuteContext(ctx)
	stop()
	code := exitCode(err)
	if code == 1 {
		fmt.Fprintln(os.Stderr, invokedAs()+":", asInvoked(err.Error()))
	}
	os.Exit(code)
}

// exitCode is 0 for success, 2 for a plan that changes something, a loss that would break
// something or a check that has failed, 3 for checks that were skipped, and 1 for every error.
func exitCode(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errChanges), errors.Is(err, errBroken), errors.Is(err, errCheckFailed):
		return 2
	case errors.Is(err, errCheckIncomplete):
		return 3
	}
	return 1
}

// flags are shared by all commands.
type flags struct {
	kubeconfig string
	context    string
	namespace  string
	output     string
	out        io.Writer
}

func command(out io.Writer) *cobra.Command {
	f := &flags{out: out}
	cmd := &cobra.Command{
		Use:   "causewayctl",
		Short: "Inspect and operate a Causeway federation",
		Long: `causewayctl inspects and operates a Causeway federation: Kubernetes clusters that call
each other's services and fail over between regions.

Most commands work on one cluster, which --context selects from your kubeconfig, and
reach its operator through the API server. A command exits with 0 on success and 1 on an
error, unless its help says otherwise.`,
		Example: `  # Found a federation, and add a second cluster.
  causewayctl init --context us-east --federation prod --image-repository registry.example.org/causeway
  causewayctl token create --context us-east --cluster eu-west >token
  causewayctl join --context eu-west --image-repository registry.example.org/causeway token
  # Is the federation healthy, as eu-west sees it?
  causewayctl status --context eu-west
  # Where do calls to a service go, and why?
  causewayctl explain shop/checkout --from eu-west
  # What would happen without a region?
  causewayctl simulate --lose region=us-east`,
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,

		PersistentPreRunE: f.checkOutput,
	}
	cmd.SetOut(out)
	p := cmd.PersistentFlags()
	p.StringVar(&f.kubeconfig, "kubeconfig", "", "path to the kubeconfig file (default: $KUBECONFIG, then ~/.kube/config)")
	p.StringVar(&f.context, "context", "", "kubeconfig context of the cluster to use (default: the current context)")
	p.StringVar(&f.namespace, "causeway-namespace", "causeway-system", "namespace in which Causeway is installed; init, join, upgrade, leave and backup accept only causeway-system")
	p.StringVarP(&f.output, "output", "o", "table", "output format: table, or json where a command has it; drill report also has md, junit and svg, store add-cluster has secret, and init, join and upgrade have yaml")
	addCommands(cmd, f)
	nameMissingRights(cmd)
	showInvokedName(cmd)
	return cmd
}

// addCommands registers all commands. The help shows the groups in this order, a newcomer's first.
func addCommands(root *cobra.Command, f *flags) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + " Commands:"})
		for _, cmd := range commands {
			cmd.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Getting Started", initCommand(f), tokenCommand(f), joinCommand(f), exportCommand(f), statusCommand(f))
	group("Troubleshooting", checkCommand(f), consoleCommand(f), explainCommand(f), latencyCommand(f), bypassCommand(f), supportBundleCommand(f))
	group("Traffic", planCommand(f), simulateCommand(f), rolloutCommand(f), promoteCommand(f), unfenceCommand(f), drainCommand(f), undrainCommand(f), failbackCommand(f), drillCommand(f), policyCommand(f), bindCommand(f), unbindCommand(f), unexportCommand(f))
	group("Administration", upgradeCommand(f), backupCommand(f), recoverCommand(f), trustCommand(f), leaveCommand(f), authorsCommand(f), clusterCommand(f), storeCommand(f), dnsCommand(f), certsCommand(f), uninstallCommand(f))
	root.AddCommand(versionCommand(f)) // beside help and completion
}
