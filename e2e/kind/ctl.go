package kind

import (
	"context"
	"strings"
)

// Ctl runs causewayctl against one cluster, with in as its standard input, and returns its
// standard output. The error of a command that exits with a code wraps an *exec.ExitError.
func (l *Lab) Ctl(ctx context.Context, cluster, in string, args ...string) (string, error) {
	return pipe(ctx, nil, in, "causewayctl", append([]string{"--kubeconfig", l.Kubeconfig, "--context", cluster}, args...)...)
}

// StoreAddress is the IP address of the policy store's container, whose name only containers can resolve.
func StoreAddress(ctx context.Context) (string, error) {
	text, err := run(ctx, nil, "docker", "inspect", "--format", "{{.NetworkSettings.Networks."+network+".IPAddress}}", StoreContainer)
	return strings.TrimSpace(text), err
}

// StopStore stops the policy store's container.
func StopStore(ctx context.Context) error {
	_, err := run(ctx, nil, "docker", "stop", StoreContainer)
	return err
}

// StartStore starts the container that StopStore has stopped.
func StartStore(ctx context.Context) error {
	_, err := run(ctx, nil, "docker", "start", StoreContainer)
	return err
}
