//go:build compat

package compat_test

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// Whose data e2e/mesh/record_joined_test.go records. The founder has also admitted eu-west, and removed it.
const (
	recordedFounder federation.ClusterName = "us-east"
	recordedMember  federation.ClusterName = "us-west"
)

// joinedData is what a federation with the built-in store keeps.
func joinedData() []stored {
	state := []string{".Admissions[0].Bundle", ".Removed[eu-west].Removal.Reason", ".ExportRules[", ".Members[us-east].Trust", ".Exports[shop/db][0].Pods[", ".Policies[0].PolicyVersion.Rules.HTTP."}
	store := append([]string{".Credentials.Certificate"}, state...)
	return []stored{
		{"store", openBuiltinStore, store},
		{"backup", openBuiltinBackup, store},
		{"founder", openFounder, []string{".Enrolled[", ".Tokens[", ".Admitted.Admissions[", ".Store.Members[", ".Config.Members[", ".Root.Endpoints[", ".Rotated[us-west]."}},
		{"member", openMember, append([]string{".Settings.Authors[", ".Settings.Locations[", ".Settings.StoreCert", ".Rotation.Rotation.Roots"}, state...)},
		{"token", openToken, []string{".Secret", ".Inviter.Bundle"}},
		{"table", tableOf(recordedMember, ownDomain(recordedMember)), []string{".PodRoutes[", ".Access[shop/checkout].Policies[", ".Bundles["}},
	}
}

func ownDomain(cluster federation.ClusterName) federation.TrustDomain {
	return federation.ClusterTrustDomain(recordedFederation, cluster)
}

// openToken reads a token that was handed out before an upgrade.
func openToken(t *testing.T, dir string) facts {
	token, err := jointoken.Parse(string(read(t, dir, "token")))
	must(t, err)
	return factsOf(token)
}

func openBuiltinStore(t *testing.T, dir string) facts {
	return openBuiltin(t, dir, filepath.Join(dir, "data"))
}

func openBuiltinBackup(t *testing.T, dir string) facts { return openBuiltin(t, dir, restored(t, dir)) }

// openBuiltin starts a store whose authentication is on, and reads it as the member's user.
func openBuiltin(t *testing.T, dir, data string) facts {
	cfg, access := builtinTLS(t)
	cfg.Name, cfg.DataDir = string(recordedFounder), data
	endpoint := "https://" + serveWith(t, cfg)
	f := readJoined(t, dir, recordedMember, endpoint, access, nil)

	store, err := admin.Connect(t.Context(), admin.Config{Endpoints: []string{endpoint}, TLS: access})
	must(t, err)
	defer store.Close()
	credentials, err := store.Credentials(t.Context(), recordedFederation, recordedMember)
	must(t, err)
	include(f, ".Credentials", credentials)
	directory, err := store.Directory(t.Context(), recordedFederation)
	must(t, err)
	include(f, ".Directory", directory)
	return f
}

// builtinTLS issues new certificates for a store and for the member: the recorded ones expire, and the store's
// users are only names.
func builtinTLS(t *testing.T) (server.Config, *tls.Config) {
	t.Helper()
	ca, err := pki.NewAuthority("policy store CA")
	must(t, err)
	own, err := ca.Issue(pki.Subject{CommonName: admin.ServerUser, Addrs: []netip.Addr{netip.MustParseAddr("127.0.0.1")}})
	must(t, err)
	user, err := ca.Issue(pki.Subject{CommonName: string(recordedMember)})
	must(t, err)
	pair, err := tls.X509KeyPair(user.CertPEM, user.KeyPEM)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.CertPEM)
	dir, cfg := tree(t, map[string]string{"tls.crt": string(own.CertPEM), "tls.key": string(own.KeyPEM), "ca.crt": string(ca.CertPEM)}), server.DefaultConfig()
	cfg.CertFile, cfg.KeyFile, cfg.ClientCAFile = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), filepath.Join(dir, "ca.crt")
	return cfg, &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
}

// readJoined is readState in one cluster, with the admissions whose signatures verify. It trusts the roots in dir.
func readJoined(t *testing.T, dir string, reader federation.ClusterName, endpoint string, access *tls.Config, known policystore.Memory) facts {
	t.Helper()
	trust := identity.NewSource()
	roots, err := filepath.Glob(filepath.Join(dir, "*.pem"))
	must(t, err)
	for _, root := range roots {
		cluster := federation.ClusterName(strings.TrimSuffix(filepath.Base(root), ".pem"))
		must(t, trust.SetBundle(ownDomain(cluster), renewedRoot(t, read(t, root))))
	}
	cfg := policystore.DefaultConfig()
	cfg.Cluster, cfg.Endpoints, cfg.TLS = reader, []string{endpoint}, access
	var mu sync.Mutex
	admissions := facts{}
	f := readStateWith(t, cfg, policystore.Deps{
		Memory: known, VerifyChain: trust.VerifyRested,
		MayAmend:  func(author federation.ClusterName) bool { return author == recordedFounder || author == recordedMember },
		MayRemove: func(author, _ federation.ClusterName) bool { return author == recordedFounder },
		Admit: func(signed []federation.Admission, _ map[federation.ClusterName]federation.TrustDomain) (map[federation.ClusterName]federation.Admission, bool) {
			mu.Lock()
			defer mu.Unlock()
			include(admissions, ".Admissions", signed)
			counted := map[federation.ClusterName]federation.Admission{}
			for _, a := range signed {
				counted[a.Cluster] = a
			}
			return counted, false
		},
	})
	mu.Lock()
	defer mu.Unlock()
	maps.Copy(f, admissions)
	return f
}
