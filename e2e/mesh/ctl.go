package mesh

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// Ctl runs causewayctl inside a cluster's site, as its administrator, and returns all that it prints.
func (m *Mesh) Ctl(ctx context.Context, c *testbed.Cluster, args ...string) (string, error) {
	return m.CtlAs(ctx, c, testbed.Admin(), args...)
}

// CtlAs is Ctl for any user.
func (m *Mesh) CtlAs(ctx context.Context, c *testbed.Cluster, user testbed.Identity, args ...string) (string, error) {
	kubeconfig, err := c.Kubeconfig(user)
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(m.bin, "causewayctl"), append(args, "--kubeconfig", kubeconfig)...) //nolint:gosec // our own binary
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := c.Site.Start(cmd); err != nil {
		return "", err
	}
	if m.World.OnCommand != nil {
		m.World.OnCommand(cmd.Process.Pid)
	}
	err = cmd.Wait()
	return out.String(), err
}
