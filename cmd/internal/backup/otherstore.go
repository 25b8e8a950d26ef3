package backup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// CheckStoreGone returns an error if a member of the policy store answers behind the gateways of another cluster,
// as it does if the store has grown since the backup. It misses one that this machine does not reach.
func (b *Backup) CheckStoreGone(ctx context.Context) error {
	saved, err := policystore.ReadSavedCopy(b.SavedCopy)
	if err != nil {
		return errSavedCopy(err)
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var (
		roots = b.storeRoots()
		all   sync.WaitGroup
		mu    sync.Mutex
		hosts []federation.ClusterName
	)
	for cluster, gateways := range saved.Gateways {
		for _, gateway := range gateways {
			if cluster == b.Founder.Cluster || gateway.OutboundOnly() {
				continue
			}
			all.Go(func() {
				if b.storeAnswers(probe, gateway.Address, roots) {
					mu.Lock()
					defer mu.Unlock()
					hosts = append(hosts, cluster)
				}
			})
		}
	}
	all.Wait()
	if len(hosts) == 0 {
		return ctx.Err()
	}
	slices.Sort(hosts)
	return fmt.Errorf("the policy store still has members in %v, and a restore would found a second store, with active clusters of its own: "+
		"run `causewayctl token create --replace %s` in another author, and join with that token. "+
		"If that store has lost its majority for good, delete the StatefulSet %s and its claim in those clusters, and restore again",
		slices.Compact(hosts), b.Founder.Cluster, builtinstore.Name)
}

// storeAnswers needs no client certificate: the server proves itself first.
func (b *Backup) storeAnswers(ctx context.Context, address string, roots *x509.CertPool) (proven bool) {
	dialer := tls.Dialer{Config: &tls.Config{
		MinVersion: tls.VersionTLS12, RootCAs: roots, ServerName: federation.StoreServerName(b.Federation), NextProtos: []string{"h2"},
		VerifyConnection: func(tls.ConnectionState) error { proven = true; return nil }, // called after the usual verification
	}}
	if conn, err := dialer.DialContext(ctx, "tcp", address); err == nil {
		_ = conn.Close()
	}
	return proven
}

// storeRoots are the store's CAs.
func (b *Backup) storeRoots() *x509.CertPool {
	roots := x509.NewCertPool()
	for _, o := range b.State {
		if o.GetKind() != kindSecret || o.GetName() != builtinstore.SecretCA {
			continue
		}
		for _, key := range []string{corev1.ServiceAccountRootCAKey, corev1.TLSCertKey} {
			text, _, _ := unstructured.NestedString(o.Object, "data", key)
			pem, _ := base64.StdEncoding.DecodeString(text) // the API server has written it
			roots.AppendCertsFromPEM(pem)
		}
	}
	return roots
}
