package mesh

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/pki"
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
