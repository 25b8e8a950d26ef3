package mesh

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// found is Install as `causewayctl init` and `join` do it: each cluster has a root of its own.
func (m *Mesh) found(ctx, bounded context.Context, founder *testbed.Cluster) error {
	store := at(founder.Site.PodAddr(9), StorePort)
	amend := m.Amend
	m.Amend = func(c *testbed.Command) {
		if amend != nil {
			amend(c)
		}
		if strings.HasPrefix(c.Name, founder.Name+"-gateway-") {
			c.Env = append(c.Env, "CAUSEWAY_STORE_ADDRESS="+store)
		}
	}
	if err := m.each(func(c *testbed.Cluster) error {
		return m.installWith(ctx, bounded, c, m.NewRoot)
	}); err != nil {
		return err
	}
	if err := m.startBuiltinStore(bounded, founder, store); err != nil {
		return err
	}
	if err := founder.Apply(bounded, OwnFederation(founder.Name, fmt.Sprintf(
		"authority: {authors: [%s]}, policyStore: {endpoints: ['https://%s'], tlsSecretRef: {name: causeway-store}}", founder.Name, store))); err != nil {
		return err
	}
	return m.Await(bounded, founder, "meshfederation/"+Federation, "Ready")
}

// OwnFederation is the MeshFederation of a cluster with a trust domain of its own, in the region of its
// name. more are further fields of the spec, in YAML's flow style.
func OwnFederation(name, more string) string {
	return fmt.Sprintf(`apiVersion: federation.causeway.dev/v1alpha1
kind: MeshFederation
metadata: {name: %[1]s}
spec: {federation: %[1]s, cluster: {name: %[2]s, region: %[2]s}, trustDomain: %[3]s, issuerRef: {name: causeway, kind: Issuer}, %[4]s}
`, Federation, name, federation.ClusterTrustDomain(Federation, federation.ClusterName(name)), more)
}

// NewRoot gives a cluster's issuer a root that no other cluster has.
func (m *Mesh) NewRoot(ctx context.Context, c *testbed.Cluster) error {
	root, err := pki.NewAuthority("root of " + c.Name)
	if err != nil {
		return err
	}
	return c.Apply(ctx, secret("causeway-ca", map[string][]byte{"tls.crt": root.CertPEM, "tls.key": root.KeyPEM}))
}

// startBuiltinStore does what the chart does for store.enabled.
func (m *Mesh) startBuiltinStore(ctx context.Context, c *testbed.Cluster, address string) error {
	manifests := []string{
		secret("causeway-store-ca", map[string][]byte{"ca.crt": m.storeCA.CertPEM, "tls.crt": m.storeCA.CertPEM, "tls.key": m.storeCA.KeyPEM}),
		fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: causeway-store, namespace: %s}\ndata: {ROLE: Founder, ENDPOINT: 'https://%s'}\n", Namespace, address),
	}
	files := map[string]map[string][]byte{}
	for name, subject := range map[string]pki.Subject{
		"causeway-store":        {CommonName: c.Name},
		"causeway-store-root":   {CommonName: "root"},
		"causeway-store-server": {CommonName: "policy-store", DNSNames: []string{federation.StoreServerName(Federation)}, Addrs: addrs(c.Site.PodAddr(9))},
	} {
		pair, err := m.storeCA.Issue(subject)
		if err != nil {
			return err
		}
		files[name] = map[string][]byte{"ca.crt": m.storeCA.CertPEM, "tls.crt": pair.CertPEM, "tls.key": pair.KeyPEM}
		manifests = append(manifests, secret(name, files[name]))
	}
	root := files["causeway-store-root"]
	if err := errors.Join(
		writeFiles(filepath.Join(c.Dir(), "store"), files["causeway-store-server"]),
		writeFiles(filepath.Join(c.Dir(), "store-root"), map[string][]byte{"store-ca.crt": root["ca.crt"], "store-root.crt": root["tls.crt"], "store-root.key": root["tls.key"]}),
	); err != nil {
		return err
	}
	if err := m.StartBuiltinMember(ctx, c, "data"); err != nil {
		return err
	}
	return c.Apply(ctx, strings.Join(manifests, "---\n"))
}

// StartBuiltinMember runs the founder's member of the store on the volume of a name. A new name is an empty volume.
func (m *Mesh) StartBuiltinMember(ctx context.Context, c *testbed.Cluster, volume string) error {
	dir, address := filepath.Join(c.Dir(), "store"), at(c.Site.PodAddr(9), StorePort)
	p, err := m.World.StartProcess(c.Site, testbed.Command{Name: "policy-store-" + volume, Path: filepath.Join(m.bin, "causeway-operator"), Restricted: true, Args: []string{
		"store", "--name", c.Name, "--data-dir", filepath.Join(dir, volume), "--listen", address,
		"--cert-file", filepath.Join(dir, "tls.crt"), "--key-file", filepath.Join(dir, "tls.key"), "--client-ca-file", filepath.Join(dir, "ca.crt"),
	}})
	if err != nil {
		return err
	}
	m.Store, m.StoreMembers = p, []*testbed.Process{p}
	return dialable(ctx, c.Site, address, p)
}

// BuiltinRoot returns the flags with which `causewayctl store` is root at the founder's member. --context
// would need a kubelet.
func (m *Mesh) BuiltinRoot(c *testbed.Cluster) []string {
	return []string{"--certs", filepath.Join(c.Dir(), "store-root"), "--endpoints", "https://" + at(c.Site.PodAddr(9), StorePort)}
}
