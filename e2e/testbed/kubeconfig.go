package testbed

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// Identity is a client of a cluster's API server.
type Identity struct {
	User   string
	Groups []string
}

// Admin may do everything.
func Admin() Identity { return Identity{User: "admin", Groups: []string{"system:masters"}} }

// ServiceAccount is the identity of a Pod: what it may do is what RBAC grants to it.
func ServiceAccount(namespace, name string) Identity {
	return Identity{
		User:   fmt.Sprintf("system:serviceaccount:%s:%s", namespace, name),
		Groups: []string{"system:serviceaccounts", "system:serviceaccounts:" + namespace},
	}
}

// Kubeconfig writes a kubeconfig for the identity to use inside the cluster's site, and
// returns its path.
func (c *Cluster) Kubeconfig(id Identity) (string, error) {
	cfg, err := c.kubeconfig(id, c.apiURL())
	if err != nil {
		return "", err
	}
	path := filepath.Join(c.dir, "kubeconfig-"+fileName(id.User))
	return path, writeKubeconfig(cfg, path)
}

func (c *Cluster) kubeconfig(id Identity, server string) (*clientcmdapi.Config, error) {
	pair, err := c.authority.Issue(pki.Subject{CommonName: id.User, Organizations: id.Groups})
	if err != nil {
		return nil, err
	}
	cfg := clientcmdapi.NewConfig()
	cfg.Clusters[c.Name] = &clientcmdapi.Cluster{Server: server, CertificateAuthorityData: c.authority.CertPEM}
	cfg.AuthInfos[c.Name] = &clientcmdapi.AuthInfo{ClientCertificateData: pair.CertPEM, ClientKeyData: pair.KeyPEM}
	cfg.Contexts[c.Name] = &clientcmdapi.Context{Cluster: c.Name, AuthInfo: c.Name}
	cfg.CurrentContext = c.Name
	return cfg, nil
}

func writeKubeconfig(cfg *clientcmdapi.Config, path string) error {
	b, err := clientcmd.Write(*cfg)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", path, err)
	}
	fresh := path + "." + rand.Text() // whoever reads or writes path meanwhile must not find half of it
	if err := writePrivate(fresh, b); err != nil {
		return err
	}
	return os.Rename(fresh, path)
}

func writePrivate(path string, b []byte) error { return os.WriteFile(path, b, 0o600) }

// fileName makes a user's name fit for a file.
func fileName(user string) string {
	b := []byte(user)
	for i, c := range b {
		if c == ':' || c == '/' {
			b[i] = '-'
		}
	}
	return string(b)
}
