package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	rotations "github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func (c *Cluster) issuersOfKind(kind string) dynamic.ResourceInterface {
	if kind == certmanager.IssuerKind {
		return c.objects.Resource(certmanager.SchemeGroupVersion.WithResource("issuers")).Namespace(c.deps.Namespace)
	}
	return c.objects.Resource(certmanager.SchemeGroupVersion.WithResource("clusterissuers"))
}

// summarize also takes a ClusterIssuer, which has the same fields.
func summarize(kind string, i certmanager.Issuer) check.Issuer {
	out := check.Issuer{Kind: kind, Name: i.Name}
	for _, c := range i.Status.Conditions {
		if c.Type == certmanager.IssuerConditionReady {
			out.Ready, out.Message = c.Status == cmmeta.ConditionTrue, c.Message
		}
	}
	return out
}

// issuer reads the one that a MeshFederation names.
func (c *Cluster) issuer(ctx context.Context, f *api.MeshFederation) ([]check.Issuer, error) {
	if f == nil || check.ExternalIssuer(f.Spec.IssuerRef) {
		return nil, nil
	}
	kind := cmp.Or(f.Spec.IssuerRef.Kind, certmanager.ClusterIssuerKind)
	if kind != certmanager.IssuerKind && kind != certmanager.ClusterIssuerKind {
		return nil, nil
	}
	one, err := get[certmanager.Issuer](ctx, c.issuersOfKind(kind), f.Spec.IssuerRef.Name)
	if one == nil {
		return nil, err
	}
	return []check.Issuer{summarize(kind, *one)}, nil
}

// issuers reads all that a MeshFederation could name.
func (c *Cluster) issuers(ctx context.Context) ([]check.Issuer, error) {
	var out []check.Issuer
	for _, kind := range []string{certmanager.IssuerKind, certmanager.ClusterIssuerKind} {
		all, err := list[certmanager.Issuer](ctx, c.issuersOfKind(kind))
		if err != nil {
			return nil, err
		}
		for _, one := range all {
			out = append(out, summarize(kind, one))
		}
	}
	return out, nil
}

func (c *Cluster) certificates(ctx context.Context) map[string]check.Fact[*certmanager.Certificate] {
	from := c.objects.Resource(certmanager.SchemeGroupVersion.WithResource("certificates")).Namespace(c.deps.Namespace)
	out := map[string]check.Fact[*certmanager.Certificate]{}
	for _, name := range []string{api.CertificateOperator, api.CertificateGateway} {
		out[name] = check.Read(get[certmanager.Certificate](ctx, from, name))
	}
	return out
}

// secret returns the certificates of a TLS Secret, and none if it does not exist.
func (c *Cluster) secret(ctx context.Context, name string) (chain, roots [][]byte, err error) {
	secret, err := found(c.kube.CoreV1().Secrets(c.deps.Namespace).Get(ctx, name, metav1.GetOptions{}))
	if secret == nil {
		return nil, nil, err
	}
	return explain.CertificatesIn(secret.Data["tls.crt"]), explain.CertificatesIn(secret.Data["ca.crt"]), nil
}

func (c *Cluster) storeCertificates(ctx context.Context, secret string) (out explain.Certificates, err error) {
	out.StoreClient, out.StoreRoots, err = c.secret(ctx, secret)
	return out, err
}

// secretCertificates stands in for an operator that is down.
func (c *Cluster) secretCertificates(ctx context.Context, f *api.MeshFederation) (explain.Certificates, error) {
	out, err := c.storeCertificates(ctx, cmp.Or(f.Spec.PolicyStore.TLSSecretRef.Name, check.StoreSecretName))
	if err != nil {
		return out, err
	}
	out.Roots = map[string][][]byte{}
	out.Identity, out.Roots[f.Spec.TrustDomain], err = c.secret(ctx, api.CertificateOperator)
	for _, b := range f.Spec.TrustBundles {
		out.Roots[b.TrustDomain] = append(out.Roots[b.TrustDomain], explain.CertificatesIn([]byte(b.PEM))...)
	}
	return out, err
}

// root reads the issuer's CA before the admitted roots, because a rotation changes them in the opposite order.
func (c *Cluster) root(ctx context.Context, f *api.MeshFederation) (check.Root, error) {
	if f == nil {
		return check.Root{}, nil
	}
	out := c.issuingCA(ctx, f.Spec.IssuerRef)
	saved, err := found(c.kube.CoreV1().ConfigMaps(c.deps.Namespace).Get(ctx, rotations.ConfigMapStatus, metav1.GetOptions{}))
	if saved == nil || !metav1.IsControlledBy(saved, f) {
		return out, err
	}
	var status rotations.Status
	if err := json.Unmarshal([]byte(saved.Data["state.json"]), &status); err != nil {
		return out, fmt.Errorf("reading ConfigMap %s: %w", saved.Name, err)
	}
	out.Admitted = rotation.Certificates([]byte(status.AdmittedRoots))
	return out, nil
}

// issuingCA is zero where the CA cannot be read. The check `issuer` reports an Issuer that is missing or has no Secret.
func (c *Cluster) issuingCA(ctx context.Context, ref api.IssuerReference) check.Root {
	if ref.Kind != certmanager.IssuerKind || check.ExternalIssuer(ref) {
		return check.Root{}
	}
	issuer, _ := get[certmanager.Issuer](ctx, c.issuersOfKind(ref.Kind), ref.Name)
	if issuer == nil || issuer.Spec.CA == nil {
		return check.Root{}
	}
	chain, roots, err := c.secret(ctx, issuer.Spec.CA.SecretName)
	if err != nil {
		return check.Root{}
	}
	issuing := rotation.ParseDER(chain)
	if len(issuing) > 0 && !rotation.SelfSigned(issuing[0]) {
		issuing = append(issuing, rotation.ParseDER(roots)...)
	}
	return check.Root{Secret: issuer.Spec.CA.SecretName, Issuing: issuing}
}
