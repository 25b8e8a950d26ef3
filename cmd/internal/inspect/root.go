package inspect

import (
	"context"
	"encoding/json"
	"fmt"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	rotations "github.com/causeway-mesh/causeway/controllers/rotation"
	"github.com/causeway-mesh/causeway/federation/rotation"
)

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
