package builtinstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/internal/founding"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// roleDeclared is the chart's ROLE where members are declared. The cluster's record of founding then says which it has.
const roleDeclared Role = "Declared"

// ConfigMapFounding is the record by which a cluster knows that it is the founder.
const ConfigMapFounding = founding.Name

// FounderInstanceID returns the ID under which a founder is registered; empty if it has not recorded one.
func FounderInstanceID(ctx context.Context, reader client.Reader, namespace string) (string, error) {
	record, err := founding.Read(ctx, reader, namespace)
	if record == nil {
		return "", err
	}
	return record.InstanceID, nil
}

// Manifest returns what an author's declarations depend on in the built-in store. It has no members.
func (s *Store) Manifest(ctx context.Context) (m reconcile.Manifest, err error) {
	status, err := ReadStatus(ctx, s.reader, s.namespace)
	if err != nil {
		return m, err
	}
	m.Voters = status.VoterNames()
	marker, err := s.restoreMarker(ctx)
	if err == nil && marker.Data[keyBackup] != "" {
		// A time, and no count: a second restore from the same backup must close what was declared after the first.
		m.MinRevision, err = strconv.ParseInt(marker.CreationTimestamp.UTC().Format("200601021504"), 10, 64)
	}
	return m, err
}

// RemoveVoter takes a cluster's member out of the store. The cluster keeps its access.
func (s *Store) RemoveVoter(ctx context.Context, cluster federation.ClusterName) error {
	result := ErrAbsent
	err := s.asAdmin(ctx, func(r *round) error {
		if result = r.openAsRoot(ctx); result == nil {
			result = r.removeMember(ctx, cluster)
		}
		return nil
	})
	return cmp.Or(err, result)
}

// HasOwnCA reports whether cert-manager keeps the CA of a store in this cluster.
func HasOwnCA(ctx context.Context, reader client.Reader, namespace string) (bool, error) {
	err := objects{reader: reader, namespace: namespace}.get(ctx, SecretCA, &certmanager.Certificate{})
	return err == nil, client.IgnoreNotFound(err)
}

// +kubebuilder:rbac:groups=cert-manager.io,namespace=causeway-system,resources=issuers,verbs=create

// provision creates what the chart gives a founder only where its values say that it is one.
func (r *round) provision(ctx context.Context) error {
	if !r.cfg.Declared {
		return nil
	}
	// Without variables the member starts as the first one.
	for _, o := range append(r.founderCertificates(), &corev1.ConfigMap{ObjectMeta: r.meta(ConfigMapMember, nil)}) {
		err := r.get(ctx, o.GetName(), o)
		if apierrors.IsNotFound(err) {
			err = r.client.Create(ctx, o)
		}
		if err != nil {
			return fmt.Errorf("creating %s/%s: %w", r.namespace, o.GetName(), err)
		}
	}
	return nil
}

// founderCertificates equal those of the chart's store/certificates.yaml.
func (r *round) founderCertificates() []client.Object {
	const selfSigned, day = Name + "-selfsigned", 24 * time.Hour
	leaf := func(name, user string) *certmanager.Certificate {
		return &certmanager.Certificate{ObjectMeta: r.adoptable(name), Spec: certmanager.CertificateSpec{
			CommonName: user, SecretName: name, SecretTemplate: &certmanager.CertificateSecretTemplate{Labels: map[string]string{Label: "true"}},
			Duration: &metav1.Duration{Duration: 90 * day}, RenewBefore: &metav1.Duration{Duration: 30 * day},
			PrivateKey: &certmanager.CertificatePrivateKey{Algorithm: certmanager.ECDSAKeyAlgorithm, Size: 256, RotationPolicy: certmanager.RotationPolicyAlways},
			Usages:     []certmanager.KeyUsage{certmanager.UsageDigitalSignature, certmanager.UsageClientAuth},
			IssuerRef:  cmmeta.IssuerReference{Name: SecretCA, Kind: certmanager.IssuerKind, Group: certmanager.SchemeGroupVersion.Group},
		}}
	}
	issuer := func(name string, config certmanager.IssuerConfig) *certmanager.Issuer {
		return &certmanager.Issuer{ObjectMeta: r.adoptable(name), Spec: certmanager.IssuerSpec{IssuerConfig: config}}
	}
	ca := leaf(SecretCA, "Causeway policy store CA")
	ca.OwnerReferences = nil // it outlives an uninstall
	ca.Spec.IsCA, ca.Spec.IssuerRef.Name, ca.Spec.PrivateKey.RotationPolicy = true, selfSigned, certmanager.RotationPolicyNever
	ca.Spec.Duration.Duration, ca.Spec.RenewBefore.Duration = 20*365*day, 365*day
	ca.Spec.Usages = []certmanager.KeyUsage{certmanager.UsageCertSign, certmanager.UsageCRLSign}
	server := leaf(SecretServer, admin.ServerUser)
	server.Spec.Usages = slices.Insert(server.Spec.Usages, 1, certmanager.UsageServerAuth)
	server.Spec.DNSNames = []string{federation.StoreServerName(r.federation), federation.StorePeerServerName(r.federation), Name + "." + r.namespace + ".svc"}
	return []client.Object{
		issuer(selfSigned, certmanager.IssuerConfig{SelfSigned: &certmanager.SelfSignedIssuer{}}), ca,
		issuer(SecretCA, certmanager.IssuerConfig{CA: &certmanager.CAIssuer{SecretName: SecretCA}}),
		server, leaf(SecretRoot, admin.RootUser), leaf(SecretClient, string(r.self)),
	}
}

// adoptable is the metadata of an object that Helm may take back, if the values without declared members return.
func (r *round) adoptable(name string) metav1.ObjectMeta {
	m := r.meta(name, r.owner)
	m.Labels["app.kubernetes.io/part-of"] = "causeway"
	for _, key := range []string{"meta.helm.sh/release-name", "meta.helm.sh/release-namespace"} {
		if value := r.owner.Annotations[key]; value != "" {
			metav1.SetMetaDataAnnotation(&m, key, value)
			m.Labels[api.LabelManagedBy] = "Helm"
		}
	}
	return m
}
