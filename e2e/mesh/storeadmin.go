package mesh

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/causeway-mesh/causeway/federation/pki"
)

// StoreCommand is `causewayctl store <args>` where the policy store runs, as its root. It
// returns all that the command prints; ctx bounds it.
func (m *Mesh) StoreCommand(ctx context.Context, args ...string) (string, error) {
	dir := filepath.Join(m.World.Dir, "store", "root")
	pair, err := m.storeCA.Issue(pki.Subject{CommonName: "root"})
	if err != nil {
		return "", err
	}
	files := map[string][]byte{"store-ca.crt": m.storeCA.CertPEM, "store-root.crt": pair.CertPEM, "store-root.key": pair.KeyPEM}
	if err := writeFiles(dir, files); err != nil {
		return "", err
	}
	printed, err := os.Create(filepath.Join(dir, "printed")) //nolint:gosec // our own directory
	if err != nil {
		return "", err
	}
	defer func() { _ = printed.Close() }()
	all := append([]string{"store", "--certs", dir, "--endpoints", "https://" + m.storeAddr(1, StorePort)}, args...)
	cmd := exec.CommandContext(ctx, filepath.Join(m.bin, "causewayctl"), all...) //nolint:gosec // our own binary
	cmd.Stdout, cmd.Stderr = printed, printed
	if err := m.World.Store.Start(cmd); err != nil {
		return "", err
	}
	err = cmd.Wait()
	out, unread := os.ReadFile(printed.Name())
	return string(out), errors.Join(err, unread)
}

// StoreRoot is what a client of the policy store needs to be its root, with the members' addresses.
func (m *Mesh) StoreRoot() (*tls.Config, []string, error) {
	pair, err := m.storeCA.Issue(pki.Subject{CommonName: "root"})
	if err != nil {
		return nil, nil, err
	}
	cert, err := tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)
	if err != nil {
		return nil, nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(m.storeCA.CertPEM)
	var members []string
	for n := range m.StoreMembers {
		members = append(members, m.storeAddr(n+1, StorePort))
	}
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13}, members, nil
}

// RestoreStore kills the policy store and starts another of as many members on what a backup
// holds. The data that it had is moved away.
func (m *Mesh) RestoreStore(ctx context.Context, backup string) error {
	for _, p := range m.StoreMembers {
		p.Kill()
	}
	name := fmt.Sprintf("restored-%d", time.Now().UnixNano()) // each is another store
	for n := range m.StoreMembers {
		if err := m.restoreStoreMember(ctx, n+1, backup, name); err != nil {
			return fmt.Errorf("restoring the store: %w", err)
		}
	}
	return m.StartStore(ctx)
}

func (m *Mesh) restoreStoreMember(ctx context.Context, n int, backup, name string) error {
	data := filepath.Join(m.World.Dir, "store", fmt.Sprint(n), "data")
	if err := os.Rename(data, data+"-before-"+name); err != nil {
		return err
	}
	args := []string{"restore", backup, "--data-dir", data}
	if m.StoreSize > 1 {
		args = append(args, "--name", storeName(n), "--peer-url", "https://"+m.storeAddr(n, storePeerPort),
			"--initial-cluster", m.initialCluster(), "--token", name)
	}
	if out, err := m.StoreCommand(ctx, args...); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}
