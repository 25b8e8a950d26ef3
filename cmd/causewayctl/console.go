package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/portforward"
	"github.com/causeway-mesh/causeway/federation/adminapi"
)

// consolePort is where operators serve the console, on their loopback interface.
const consolePort = "8082"

func consoleCommand(f *flags) *cobra.Command {
	var port uint16
	var open bool
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Open the web console of a cluster",
		Long: `Open the read-only web console, which shows the federation as one cluster sees it.

The command listens on 127.0.0.1 and forwards to the leading operator through the API
server, until you press Ctrl-C. It follows a change of leader. You need the RBAC
permissions get on the Lease causeway-operator and create on pods/portforward. While it
runs, other users of your machine can see the console too.`,
		Example: `  causewayctl console --context eu-west
  # On a fixed port, for bookmarks and SSH tunnels:
  causewayctl console --port 8082 --open=false`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runConsole(cmd.Context(), f, port, open, cmd.ErrOrStderr())
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "local port to listen on (default: any free one)")
	cmd.Flags().BoolVar(&open, "open", true, "open the page in the default browser")
	return cmd
}

func runConsole(ctx context.Context, f *flags, port uint16, open bool, stderr io.Writer) error {
	proxy, err := f.podProxy(f.context)
	if err != nil {
		return err
	}
	pod, err := proxy.leader(ctx)
	if err != nil {
		return err
	}
	if err := askConsole(ctx, proxy.forward(pod, consolePort)); err != nil {
		return fmt.Errorf("the console of operator %s does not answer: %w\n"+
			"Check that you may create pods/portforward, and that the operator is as new as this command (causewayctl version)", pod, err)
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
	if err != nil {
		return fmt.Errorf("%w: choose another --port, or leave it out", err)
	}
	address := "http://" + listener.Addr().String() + "/"
	_, _ = fmt.Fprintf(f.out, "The console is at %s (Ctrl-C ends it)\n", address)
	if open {
		openBrowser(address)
	}
	return portforward.Serve(ctx, listener, func(ctx context.Context) (portforward.Target, error) {
		pod, err := proxy.leader(ctx)
		return proxy.forward(pod, consolePort), err
	}, func(err error) { _, _ = fmt.Fprintln(stderr, "causewayctl:", err) })
}

// askConsole fetches the first page, so that a fault is reported in the terminal and not by an empty browser.
func askConsole(ctx context.Context, target portforward.Target) error {
	ctx, cancel := context.WithTimeout(ctx, adminapi.QueryTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1/", nil)
	if err != nil {
		return err
	}
	response, err := target.RoundTrip(request)
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP status %s", response.Status)
	}
	return nil
}
