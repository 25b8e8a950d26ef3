package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
)

func bindCommand(f *flags) *cobra.Command {
	var o servicebind.Options
	cmd := serviceCommand(f, &cobra.Command{
		Use:   "bind SERVICE",
		Short: "Let an ordinary Service name lead to an import",
		Long: `Bind a Service to an import, so that callers of NAME.NAMESPACE.svc.cluster.local, an
Ingress or an HTTPRoute reach other clusters without a change.

A Service with a selector keeps its pods, and its calls go to the import only while none
of them is ready. With --always its selector moves to a new Service, NAME-pods, from which
the export takes its pods: all calls then take the gateways and follow every policy.
A Service that does not exist is created, with the import's ports and no selector.

If the service has an active cluster, a selector would lead callers past the fence, so it
needs --always. A Service whose selector or endpoints another controller owns is refused.

SERVICE is name or namespace/name. If Git or Helm owns it, make the same change there:
docs/reference/names.md.`,
		Example: `  causewayctl bind shop/checkout --context us-east
  causewayctl bind shop/checkout --always
  causewayctl bind shop/checkout-global --import checkout`,
	}, func(ctx context.Context, kube client.Client, service client.ObjectKey) error {
		outcome, err := servicebind.Bind(ctx, kube, service, o)
		if err == nil {
			_, err = fmt.Fprintln(f.out, outcome)
		}
		return err
	})
	cmd.Flags().StringVar(&o.Import, "import", "", "name of the import, in the Service's namespace (default: the Service's name)")
	cmd.Flags().BoolVar(&o.Always, "always", false, "send all calls through the gateways, also while local pods are ready")
	return cmd
}

func unbindCommand(f *flags) *cobra.Command {
	var force bool
	cmd := serviceCommand(f, &cobra.Command{
		Use:   "unbind SERVICE",
		Short: "Let a bound Service lead to its own pods only",
		Long: `Undo "causewayctl bind". The Service stays. If its export takes the pods from another
Service, it gets that one's selector, and NAME-pods is deleted if --always has created it.
If the service has an active cluster, that leads callers past the fence, and needs --force.
It works while operators and gateways are down.

SERVICE is name or namespace/name.`,
		Example: "  causewayctl unbind shop/checkout --context us-east",
	}, func(ctx context.Context, kube client.Client, service client.ObjectKey) error {
		outcome, err := servicebind.Unbind(ctx, kube, service, force)
		if err == nil {
			_, err = fmt.Fprintln(f.out, outcome)
		}
		return err
	})
	cmd.Flags().BoolVar(&force, "force", false, "give the selector back although the service has an active cluster")
	return cmd
}
