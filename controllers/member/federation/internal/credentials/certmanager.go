package credentials

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// issuer says whether the issuer that the spec names is there and ready.
func (is *Issuance) issuer(ctx context.Context, f *api.MeshFederation) (finding.Finding, error) {
	ref := f.Spec.IssuerRef
	if ref.Group != "" && ref.Group != certmanager.SchemeGroupVersion.Group {
		return finding.Finding{OK: true}, nil // an external issuer: only the Certificates show whether it works
	}
	if ref.Kind != "" && ref.Kind != certmanager.IssuerKind && ref.Kind != certmanager.ClusterIssuerKind {
		return finding.False(api.ReasonIssuerNotFound, fmt.Sprintf(
			"spec.issuerRef.kind is %s: cert-manager.io has Issuer and ClusterIssuer; for an external issuer set spec.issuerRef.group; an identity issued earlier stays in use", ref.Kind)), nil
	}
	var conditions []certmanager.IssuerCondition
	var err error
	where := "ClusterIssuer " + ref.Name
	if ref.Kind == certmanager.IssuerKind {
		where = fmt.Sprintf("Issuer %s/%s", is.namespace, ref.Name)
		var i certmanager.Issuer
		err = is.reader.Get(ctx, types.NamespacedName{Namespace: is.namespace, Name: ref.Name}, &i)
		conditions = i.Status.Conditions
	} else {
		var i certmanager.ClusterIssuer
		err = is.reader.Get(ctx, types.NamespacedName{Name: ref.Name}, &i)
		conditions = i.Status.Conditions
	}
	switch {
	case UnknownKind(err):
		return certManagerMissing(), nil
	case apierrors.IsNotFound(err):
		return finding.False(api.ReasonIssuerNotFound, where+" does not exist: create it, or fix spec.issuerRef; an identity issued earlier stays in use"), nil
	case err != nil:
		return finding.Finding{}, err
	}
	for _, one := range conditions {
		if one.Type == certmanager.IssuerConditionReady && one.Status == cmmeta.ConditionTrue {
			return finding.Finding{OK: true}, nil
		}
		if one.Type == certmanager.IssuerConditionReady {
			return finding.False(api.ReasonIssuerNotReady, where+" is not ready: "+one.Message), nil
		}
	}
	return finding.False(api.ReasonIssuerNotReady, where+" has not been looked at by cert-manager yet: are its controllers running?"), nil
}

// certificates creates or updates the Certificates of operator and gateways, and reports whether both are issued.
func (is *Issuance) certificates(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (finding.Finding, error) {
	result := finding.True(api.ReasonIssued, "certificates of operator and gateways are issued")
	roles := map[string]identity.Role{api.CertificateOperator: identity.RoleOperator, api.CertificateGateway: identity.RoleGateway}
	for _, name := range []string{api.CertificateGateway, api.CertificateOperator} { // a fixed order keeps the message stable
		want := is.certificate(f, name, idOf(s, roles[name]))
		var have certmanager.Certificate
		err := is.reader.Get(ctx, client.ObjectKeyFromObject(want), &have)
		switch {
		case UnknownKind(err):
			return certManagerMissing(), nil
		case apierrors.IsNotFound(err):
			if err := is.client.Create(ctx, want); err != nil {
				return finding.Finding{}, err
			}
			have = *want
		case err != nil:
			return finding.Finding{}, err
		case !equality.Semantic.DeepEqual(have.Spec, want.Spec):
			before := have.DeepCopy()
			have.Spec = want.Spec
			if err := is.client.Patch(ctx, &have, client.MergeFrom(before)); err != nil {
				return finding.Finding{}, err
			}
		}
		if ready, why := issued(&have); !ready {
			result = finding.False(api.ReasonCertificateNotReady, fmt.Sprintf("Certificate %s/%s: %s", is.namespace, name, why))
		}
	}
	return result, nil
}

func (is *Issuance) certificate(f *api.MeshFederation, name string, id identity.ID) *certmanager.Certificate {
	ref := f.Spec.IssuerRef
	duration, before := f.Spec.Identity.Duration, f.Spec.Identity.RenewBefore
	if duration == nil {
		duration = &metav1.Duration{Duration: 24 * time.Hour}
	}
	if before == nil {
		before = &metav1.Duration{Duration: 8 * time.Hour}
	}
	return &certmanager.Certificate{
		Namespace: is.namespace, Name: name, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(f, api.GroupVersion.WithKind("MeshFederation"))},
		Spec: certmanager.CertificateSpec{
			SecretName: name, CommonName: f.Spec.Identity.CommonName, URIs: []string{id.String()}, Duration: duration, RenewBefore: before,
			IssuerRef:  cmmeta.IssuerReference{Name: ref.Name, Kind: ref.Kind, Group: ref.Group},
			Usages:     []certmanager.KeyUsage{certmanager.UsageDigitalSignature, certmanager.UsageServerAuth, certmanager.UsageClientAuth},
			PrivateKey: &certmanager.CertificatePrivateKey{Algorithm: certmanager.ECDSAKeyAlgorithm, Size: 256, RotationPolicy: certmanager.RotationPolicyAlways},
		},
	}
}

func issued(cert *certmanager.Certificate) (bool, string) {
	for _, one := range cert.Status.Conditions {
		if one.Type == certmanager.CertificateConditionReady {
			return one.Status == cmmeta.ConditionTrue, cmp.Or(refusal(cert), one.Message)
		}
	}
	return false, "cert-manager has not looked at it yet"
}

func certManagerMissing() finding.Finding {
	return finding.False(api.ReasonCertManagerMissing, "cert-manager's CRDs are missing in this cluster: install cert-manager; an identity issued earlier stays in use")
}

// UnknownKind reports whether err means that a CRD is missing, and not just an object. Either discovery has not
// found the kind, or the CRD was deleted later and the API server answers with a plain 404.
func UnknownKind(err error) bool {
	var discovery *apiutil.ErrResourceDiscoveryFailed
	if meta.IsNoMatchError(err) || errors.As(err, &discovery) {
		return true
	}
	return apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
}

// refusal returns why the issuer refused a certificate, with a remedy if one is known, or "" if it did not refuse. It reads
// the condition Issuing, because Ready only says that there is no certificate.
func refusal(cert *certmanager.Certificate) string {
	for _, one := range cert.Status.Conditions {
		if one.Type != certmanager.CertificateConditionIssuing || one.Status != cmmeta.ConditionFalse {
			continue
		}
		if strings.Contains(one.Message, "common_name") || strings.Contains(one.Message, "common name") {
			return one.Message + ": set spec.identity.commonName to a name that the issuer allows, or require_cn=false in Vault's role"
		}
		return one.Message
	}
	return ""
}
