package mesh_test

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	rotator "github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// rotation replaces each kind of certificate under load, and then a root while a member is away.
func (s *trustScene) rotation(t *testing.T) {
	s.adoptByCertManager(t)
	root, err := pki.NewAuthority("second root of us-west")
	noError(t, err)
	for _, c := range []struct {
		name, cluster string
		args          []string
		before        func(*testing.T)
	}{
		{"the founder's root", "us-east", []string{"root"}, nil},
		{"the leaves of a cluster that only dials out", "eu-west", []string{"leaf"}, nil},
		{"an admitted root, with an issuer that the user switches", "us-west", []string{"root"}, func(t *testing.T) { s.switchIssuer(t, "us-west", root) }},
		{"an intermediate", "us-west", []string{"intermediate", "--ca", s.intermediateFile(t, root)}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			handshake := s.withGatewayKey(t, c.cluster)
			noError(t, handshake())
			s.underLoad(t, func() {
				if c.before != nil {
					c.before(t)
				}
				s.rotate(t, c.cluster, c.args...)
			})
			if err := handshake(); err == nil || !strings.Contains(err.Error(), "remote error") {
				t.Errorf("a handshake with the retired key: %v, want an alert", err)
			}
		})
	}
	t.Run("a client certificate at the store", func(t *testing.T) {
		before := s.keyOf(t, "us-west", rotation.StoreClient)
		s.underLoad(t, func() { s.rotate(t, "us-west", "store-client") })
		s.awaitOtherKey(t, "us-west", rotation.StoreClient, before)
	})
	t.Run("the store's CA", func(t *testing.T) {
		before := s.keyOf(t, "eu-west", rotation.StoreCA)
		s.underLoad(t, func() { s.rotate(t, "us-east", "store-ca") })
		s.awaitOtherKey(t, "eu-west", rotation.StoreCA, before)
		s.saveStoreRoot(t)
	})
	t.Run("bad input and a lock-out are refused", s.refusesRotations)
	t.Run("a member that was away comes back", s.returnsAfterRotation)
	for name := range s.world.Clusters {
		s.awaitReason(t, name, "Ready", "Ready")
		s.awaitReason(t, name, "CertificatesFresh", "Fresh")
	}
}

func (s *trustScene) rotate(t *testing.T, cluster string, args ...string) {
	t.Helper()
	began := time.Now()
	out, err := s.ctl(t, cluster, slices.Concat([]string{"trust", "rotate"}, args, []string{"--timeout", "3m"})...)
	if err != nil {
		t.Fatalf("trust rotate %s in %s: %v\n%s", args[0], cluster, err, out)
	}
	t.Logf("trust rotate %s took %s:\n%s", args[0], time.Since(began).Round(100*time.Millisecond), out)
}

func (s *trustScene) keyOf(t *testing.T, cluster string, role rotation.Kind) identity.KeyID {
	t.Helper()
	out, err := s.ctl(t, cluster, "trust", "status", "-o", "json")
	var status rotator.Status
	if err = errors.Join(err, json.Unmarshal([]byte(out), &status)); err != nil {
		t.Fatalf("trust status: %v\n%s", err, out)
	}
	i := slices.IndexFunc(status.Certificates, func(c rotation.Certificate) bool { return c.Role == role })
	if i < 0 {
		t.Fatalf("trust status in %s has no %s:\n%s", cluster, role, out)
	}
	return status.Certificates[i].Key
}

func (s *trustScene) awaitOtherKey(t *testing.T, cluster string, role rotation.Kind, old identity.KeyID) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		if s.keyOf(t, cluster, role) == old {
			return fmt.Sprintf("%s still has the old key of the %s", cluster, role)
		}
		return ""
	})
}

func (s *trustScene) secretKey(t *testing.T, cluster, secret, key string) []byte {
	t.Helper()
	data, err := base64.StdEncoding.DecodeString(s.kubectl(t, cluster, "-n", mesh.Namespace, "get", "secret", secret, "-o", "jsonpath={.data."+strings.ReplaceAll(key, ".", `\.`)+"}"))
	noError(t, err)
	return data
}

// switchIssuer does the user's part of "Your own issuer" in docs/reference/trust.md.
func (s *trustScene) switchIssuer(t *testing.T, cluster string, root *pki.Authority) {
	bundle := filepath.Join(t.TempDir(), "root.crt")
	noError(t, os.WriteFile(bundle, root.CertPEM, 0o600))
	s.rotate(t, cluster, "root", "--bundle", bundle, "--wait=false")
	s.in(cluster).Await(t, "trust status", "your turn")
	ca, err := root.Intermediate("first intermediate")
	noError(t, err)
	patch, err := json.Marshal(map[string]map[string][]byte{"data": {"tls.crt": slices.Concat(ca.CertPEM, root.CertPEM), "tls.key": ca.KeyPEM}})
	noError(t, err)
	s.kubectl(t, cluster, "-n", mesh.Namespace, "patch", "secret", "causeway-ca", "--type=merge", "-p", string(patch))
}

// intermediateFile writes a new intermediate as --ca takes it.
func (s *trustScene) intermediateFile(t *testing.T, root *pki.Authority) string {
	ca, err := root.Intermediate("intermediate")
	noError(t, err)
	file := filepath.Join(t.TempDir(), "ca.pem")
	noError(t, os.WriteFile(file, slices.Concat(ca.CertPEM, root.CertPEM, ca.KeyPEM), 0o600))
	return file
}

// withGatewayKey returns a function that connects to another cluster's gateway with the key that a
// cluster's gateways have now. It resumes sessions where the server lets it.
func (s *trustScene) withGatewayKey(t *testing.T, cluster string) func() error {
	pair, err := tls.X509KeyPair(s.secretKey(t, cluster, "causeway-gateway", "tls.crt"), s.secretKey(t, cluster, "causeway-gateway", "tls.key"))
	noError(t, err)
	to := s.world.Clusters["us-east"]
	if cluster == to.Name {
		to = s.world.Clusters["us-west"]
	}
	config := &tls.Config{
		Certificates: []tls.Certificate{pair}, NextProtos: []string{federation.ALPNTunnel}, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		ServerName: federation.GatewayServerName(mesh.Federation, federation.ClusterName(to.Name)), InsecureSkipVerify: true, //nolint:gosec // the server's verdict is what is tested
	}
	return func() error {
		raw, err := s.world.Clusters[cluster].Site.Dial(t.Context(), "tcp", netip.AddrPortFrom(to.Site.GatewayAddr(1), 15443).String())
		if err != nil {
			return err
		}
		defer func() { _ = raw.Close() }()
		conn := tls.Client(raw, config)
		if err := errors.Join(conn.HandshakeContext(t.Context()), conn.SetReadDeadline(time.Now().Add(3*time.Second))); err != nil {
			return err
		}
		// In TLS 1.3 the server's refusal comes after the client's handshake has ended.
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		return nil
	}
}

// adoptByCertManager gives the founder the Certificates that the chart has for its root and the store, over
// the Secrets that the test has made. The store's member then follows its Secret, as in a pod.
func (s *trustScene) adoptByCertManager(t *testing.T) {
	east := s.world.Clusters["us-east"]
	object := func(kind, name, spec string) string {
		return fmt.Sprintf("apiVersion: cert-manager.io/v1\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec: {%s}\n---\n", kind, name, mesh.Namespace, spec)
	}
	ca := func(name, commonName string) string {
		return object("Certificate", name, fmt.Sprintf("isCA: true, commonName: %s, secretName: %s, duration: 175200h, renewBefore: 8760h, usages: [cert sign, crl sign], "+
			"privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}, issuerRef: {name: selfsigned, kind: Issuer}", commonName, name))
	}
	leaf := func(name, more string) string {
		return object("Certificate", name, fmt.Sprintf("%s, secretName: %s, privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}, issuerRef: {name: causeway-store-ca, kind: Issuer}", more, name))
	}
	ready := func() {
		s.kubectl(t, "us-east", "-n", mesh.Namespace, "wait", "certificate", "--all", "--for=condition=Ready", "--timeout=60s")
	}
	noError(t, east.Apply(t.Context(), object("Issuer", "selfsigned", "selfSigned: {}")+object("Issuer", "causeway-store-ca", "ca: {secretName: causeway-store-ca}")+
		ca("causeway-ca", "root of us-east")+ca("causeway-store-ca", "policy store CA")))
	ready()
	noError(t, east.Apply(t.Context(), leaf("causeway-store", "commonName: us-east, usages: [digital signature, client auth]")+
		leaf("causeway-store-root", "commonName: root, usages: [digital signature, client auth]")+
		leaf("causeway-store-server", fmt.Sprintf("commonName: policy-store, dnsNames: [%s], ipAddresses: ['%s'], usages: [digital signature, server auth, client auth]",
			federation.StoreServerName(mesh.Federation), east.Site.PodAddr(9)))))
	ready()
	dir := filepath.Join(east.Dir(), "store")
	mount, err := east.MountSecret(mesh.Namespace, "causeway-store-server", filepath.Join(dir, "secret"))
	noError(t, err)
	go func() { _ = mount.Run(t.Context()) }() // a failure shows as a rotation that does not end
	<-mount.Mounted()
	for _, name := range []string{"ca.crt", "tls.crt", "tls.key", rotation.StoreCAsFile} {
		link := filepath.Join(dir, name+".link")
		noError(t, errors.Join(os.Symlink(filepath.Join(mount.Dir, name), link), os.Rename(link, filepath.Join(dir, name))))
	}
}

// saveStoreRoot keeps Mesh.BuiltinRoot working after the store's CA was replaced.
func (s *trustScene) saveStoreRoot(t *testing.T) {
	for file, key := range map[string]string{"store-ca.crt": "ca.crt", "store-root.crt": "tls.crt", "store-root.key": "tls.key"} {
		noError(t, os.WriteFile(filepath.Join(s.world.Clusters["us-east"].Dir(), "store-root", file), s.secretKey(t, "us-east", "causeway-store-root", key), 0o600))
	}
}

func (s *trustScene) refusesRotations(t *testing.T) {
	refused := func(cluster, says string, args ...string) {
		t.Helper()
		if out, err := s.ctl(t, cluster, append([]string{"trust", "rotate", "--timeout", "1m"}, args...)...); err == nil || !strings.Contains(out, says) {
			t.Errorf("trust rotate %v in %s: %v, want %q:\n%s", args, cluster, err, says, out)
		}
	}
	damaged := filepath.Join(t.TempDir(), "damaged.pem")
	noError(t, os.WriteFile(damaged, []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"), 0o600))
	fixed, err := json.Marshal(string(s.secretKey(t, "eu-west", "causeway-operator", "ca.crt")))
	noError(t, err)
	bundles := func(list string) {
		s.kubectl(t, "us-west", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"trustBundles":`+list+`}}`)
	}
	s.underLoad(t, func() {
		refused("eu-west", "does not parse", "root", "--bundle", damaged)
		bundles(fmt.Sprintf(`[{"trustDomain":%q,"pem":%s}]`, federation.ClusterTrustDomain(mesh.Federation, "eu-west"), fixed))
		refused("eu-west", "us-west has fixed roots", "root")
		s.rotate(t, "eu-west", "root", "--abort")
		bundles("null")
	})
}

// returnsAfterRotation stops all of us-west. The founder replaces its root, and its leader ends in the middle.
func (s *trustScene) returnsAfterRotation(t *testing.T) {
	for n := range mesh.Replicas {
		noError(t, s.Operators["us-west"][n].Delete(t.Context()))
		s.Gateways["us-west"][n].Process.Kill()
	}
	s.rotate(t, "us-east", "root", "--wait=false")
	for n := 1; n <= mesh.Replicas; n++ {
		noError(t, s.Operators["us-east"][n-1].Delete(t.Context()))
		noError(t, s.StartOperator(t.Context(), s.world.Clusters["us-east"], n))
	}
	s.in("us-east").Await(t, "trust status", ": Done")
	for n := 1; n <= mesh.Replicas; n++ {
		noError(t, s.StartOperator(t.Context(), s.world.Clusters["us-west"], n))
		noError(t, s.ReplaceGateway(t.Context(), s.world.Clusters["us-west"], n))
	}
	for r, client := range s.ring {
		noError(t, client.AwaitServedBy(t.Context(), r.to, time.Minute))
	}
}
