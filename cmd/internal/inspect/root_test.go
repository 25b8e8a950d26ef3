package inspect

import (
	"encoding/json"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func wantResult(t *testing.T, server *controllertest.APIServer, name string, status check.Status, says string) {
	t.Helper()
	report := check.Judge(must(must(New(Deps{APIServer: server.Config, Namespace: "default"})).Gather(t.Context(), Options{})))
	for _, r := range report.Results(status) {
		if r.Check == name && strings.Contains(r.Message, says) {
			return
		}
	}
	t.Errorf("no result of %s is %s and says %q: %+v", name, status, says, report)
}

func TestCheckFindsAReplacedRootBeforeTheRenewal(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server := must(controllertest.Start())
	t.Cleanup(func() { _ = server.Stop() })
	kube, admitted, other := server.Client, must(pki.NewAuthority("root")), must(pki.NewAuthority("root"))
	meta := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "default", Name: name} }
	f := &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: "prod"}, Spec: api.MeshFederationSpec{
		Federation: "prod", Cluster: api.ClusterIdentity{Name: "a", Region: "eu-west"}, TrustDomain: "a.prod.causeway.internal",
		IssuerRef: api.IssuerReference{Kind: certmanager.IssuerKind, Name: "ca"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
	}}
	controllertest.Create(t, kube, f)
	issuer := &certmanager.Issuer{ObjectMeta: meta("ca")}
	issuer.Spec.CA = &certmanager.CAIssuer{SecretName: "causeway-root"}
	controllertest.Create(t, kube, issuer)
	saved := &corev1.ConfigMap{ObjectMeta: meta(rotation.ConfigMapStatus), Data: map[string]string{
		"state.json": string(must(json.Marshal(rotation.Status{AdmittedRoots: string(admitted.CertPEM)}))),
	}}
	saved.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(f, api.GroupVersion.WithKind("MeshFederation"))}
	controllertest.Create(t, kube, saved)
	for _, step := range []struct {
		secret string
		cert   []byte
		status check.Status
		says   string
	}{
		{api.CertificateOperator, must(admitted.Issue(pki.Subject{})).CertPEM, check.OK, "was not read"},
		{"causeway-root", admitted.CertPEM, check.OK, "other members trust"},
		{"causeway-root", must(admitted.Intermediate("ca")).CertPEM, check.OK, "other members trust"},
		{"causeway-root", other.CertPEM, check.Failed, "the next renewal cuts it off"},
		{api.CertificateOperator, must(other.Issue(pki.Subject{})).CertPEM, check.Failed, "other members refuse it"},
	} {
		secret := &corev1.Secret{ObjectMeta: meta(step.secret), Data: map[string][]byte{"tls.crt": step.cert}}
		_ = kube.Delete(t.Context(), secret)
		controllertest.Create(t, kube, secret)
		wantResult(t, server, "root", step.status, step.says)
	}
}
