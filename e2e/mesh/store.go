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
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// storePeerPort is where members of a store with several listen for each other.
const storePeerPort = 2380

// StartStore starts the policy store on the data that an earlier one has left, and waits
// until it takes connections.
func (m *Mesh) StartStore(ctx context.Context) error {
	size := max(m.StoreSize, 1)
	m.StoreMembers = make([]*testbed.Process, size)
	for n := 1; n <= size; n++ {
		if err := m.startStoreMember(n); err != nil {
			return err
		}
	}
	for n, p := range m.StoreMembers { // none serves before most of them run
		if err := dialable(ctx, m.World.Store, m.storeAddr(n+1, StorePort), p); err != nil {
			return err
		}
	}
	return nil
}

// StartStoreMember starts the n-th member, from 1, in the place of one that has ended. It
// returns once that takes connections, which it does when most members run.
func (m *Mesh) StartStoreMember(ctx context.Context, n int) error {
	if err := m.startStoreMember(n); err != nil {
		return err
	}
	return dialable(ctx, m.World.Store, m.storeAddr(n, StorePort), m.StoreMembers[n-1])
}

func (m *Mesh) storeAddr(n, port int) string { return at(m.World.Store.Addr(0, byte(n)), port) }

func storeName(n int) string {
	if n == 1 {
		return "policy-store"
	}
	return fmt.Sprintf("policy-store-%d", n)
}

func (m *Mesh) startStoreMember(n int) error {
	name, dir := storeName(n), filepath.Join(m.World.Dir, "store", fmt.Sprint(n))
	pair, err := m.storeCA.Issue(pki.Subject{CommonName: "policy-store", DNSNames: []string{"policy-store"}, Addrs: addrs(m.World.Store.Addr(0, byte(n)))})
	if err != nil {
		return err
	}
	if err := writeFiles(dir, map[string][]byte{"tls.crt": pair.CertPEM, "tls.key": pair.KeyPEM, "ca.crt": m.storeCA.CertPEM}); err != nil {
		return err
	}
	args := []string{
		"store", "--data-dir", filepath.Join(dir, "data"), "--listen", m.storeAddr(n, StorePort),
		"--cert-file", filepath.Join(dir, "tls.crt"), "--key-file", filepath.Join(dir, "tls.key"), "--client-ca-file", filepath.Join(dir, "ca.crt"),
	}
	if m.StoreSize > 1 {
		args = append(args, "--name", name, "--listen-peer", m.storeAddr(n, storePeerPort), "--initial-cluster", m.initialCluster())
	}
	p, err := m.World.StartProcess(m.World.Store, testbed.Command{Name: name, Path: filepath.Join(m.bin, "causeway-operator"), Args: args, Restricted: true})
	if err != nil {
		return err
	}
	m.StoreMembers[n-1] = p
	if n == 1 {
		m.Store = p
	}
	return nil
}

func (m *Mesh) initialCluster() string {
	var all []string
	for n := 1; n <= m.StoreSize; n++ {
		all = append(all, storeName(n)+"=https://"+m.storeAddr(n, storePeerPort))
	}
	return strings.Join(all, ",")
}

// storeEndpoints are what a MeshFederation must name in the place of its sample's one
// member; nil leaves that.
func (m *Mesh) storeEndpoints() (out []string) {
	switch {
	case m.UserStore != nil:
		return m.UserStore.Endpoints
	case m.StoreSize <= 1:
		return nil
	}
	for n := 1; n <= m.StoreSize; n++ {
		out = append(out, "https://"+m.storeAddr(n, StorePort))
	}
	return out
}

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

// reachUserStore makes the user's endpoints what they say, inside every cluster.
func (m *Mesh) reachUserStore() error {
	m.Step("policy store: yours, %s", strings.Join(m.UserStore.Endpoints, ", "))
	for _, a := range m.UserStore.Addrs() {
		if err := m.World.Reach(a); err != nil {
			return err
		}
	}
	return nil
}

// UserStore is an etcd outside the world, which keeps the policies instead of one
// of ours.
type UserStore struct {
	// Endpoints are "https://host:port", as the user writes them.
	Endpoints []string
	// CA, Cert and Key are PEM: the store's authority, and the client certificate that
	// all clusters present.
	CA, Cert, Key []byte
}

// Addrs are the endpoints as "host:port": what Enter must be asked to dial.
func (u *UserStore) Addrs() []string {
	var out []string
	for _, e := range u.Endpoints {
		out = append(out, strings.TrimPrefix(e, "https://"))
	}
	return out
}
