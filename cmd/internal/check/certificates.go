package check

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const (
	// expiryWarning is how long before its end a certificate that a person must replace is reported.
	expiryWarning = 30 * 24 * time.Hour
	// renewalGrace is how long cert-manager may take over a renewal.
	renewalGrace = 5 * time.Minute
)

// ExternalIssuer says whether ref names something other than an Issuer or a ClusterIssuer of cert-manager.
func ExternalIssuer(ref api.IssuerReference) bool {
	return ref.Group != "" && ref.Group != certmanager.SchemeGroupVersion.Group
}

func checkIssuer(j judge) Result {
	if j.federation == nil {
		return issuer.unread(j.Federations.Err)
	}
	ref := j.federation.Spec.IssuerRef
	name := cmp.Or(ref.Kind, certmanager.ClusterIssuerKind) + " " + ref.Name
	switch {
	case ExternalIssuer(ref):
		return issuer.ok("%s is external, and is judged by the certificates that it issues", name)
	case j.Issuers.Err != nil:
		return issuer.unread(j.Issuers.Err)
	case len(j.Issuers.Value) == 0:
		return issuer.fail("%s does not exist", name).
			fix("Create it, or correct spec.issuerRef. Its kind defaults to Issuer, which must be in namespace %s.", j.Namespace)
	case !j.Issuers.Value[0].Ready:
		return issuer.fail("%s is not ready: %s", name, cmp.Or(j.Issuers.Value[0].Message, "cert-manager has not processed it")).
			fix("Repair the issuer, and make sure that cert-manager's pods run.")
	}
	return issuer.ok("%s is ready", name)
}

func checkIdentities(j judge) []Result {
	var out []Result
	for _, name := range []string{api.CertificateOperator, api.CertificateGateway} {
		out = append(out, checkIdentity(j, name, j.Certificates[name]))
	}
	if j.federation != nil {
		// Only the operator sees that an issued certificate is of no use.
		if c := conditionOf(j.federation, api.ConditionIdentityReady); c != nil && c.Reason == api.ReasonIdentityInvalid {
			out = append(out, checkCondition(j, identity, api.ConditionIdentityReady))
		}
	}
	return out
}

func checkIdentity(j judge, name string, fact Fact[*certmanager.Certificate]) Result {
	if fact.Err != nil {
		return identity.unread(fact.Err)
	}
	if fact.Value == nil {
		return identity.fail("Certificate %s does not exist", name).fix("The leading operator creates it once the issuer is ready: repair those first.")
	}
	status := fact.Value.Status
	ready := certmanager.CertificateCondition{Message: "cert-manager has not processed it"}
	for _, c := range status.Conditions {
		if c.Type == certmanager.CertificateConditionReady {
			ready = c
		}
	}
	fix := fmt.Sprintf("Make sure that cert-manager's pods run, and see `kubectl --namespace %s describe certificate %s` for why it does not issue.", j.Namespace, name)
	switch {
	case status.NotAfter != nil && !j.Now.Before(status.NotAfter.Time):
		return identity.fail("Certificate %s %s", name, certificateEnds(j, status.NotAfter.Time)).fix("%s", fix)
	case ready.Status != cmmeta.ConditionTrue || status.NotAfter == nil:
		return identity.fail("Certificate %s is not ready: %s", name, ready.Message).fix("%s", fix)
	case status.RenewalTime != nil && j.Now.Sub(status.RenewalTime.Time) > renewalGrace:
		return identity.warn("Certificate %s is overdue for renewal, and %s", name, certificateEnds(j, status.NotAfter.Time)).fix("%s", fix)
	}
	return identity.ok("Certificate %s is renewed by cert-manager, and %s", name, certificateEnds(j, status.NotAfter.Time))
}

func certificateEnds(j judge, at time.Time) string {
	date := at.UTC().Format("2006-01-02 15:04 UTC")
	if !j.Now.Before(at) {
		return fmt.Sprintf("expired %s ago (%s)", duration.HumanDuration(j.Now.Sub(at)), date)
	}
	return fmt.Sprintf("expires in %s (%s)", duration.HumanDuration(at.Sub(j.Now)), date)
}

// checkExpiry judges the certificates that cert-manager does not renew for Causeway.
func checkExpiry(j judge) []Result {
	if j.InUse.Err != nil {
		return []Result{expiry.unread(j.InUse.Err)}
	}
	var out []Result
	add := func(role string, c *x509.Certificate, fix string) {
		if c != nil {
			out = append(out, certificateLifetime(j, role, c, fix))
		}
	}
	in := j.InUse.Value
	replaceCA := "Replace it with `causewayctl trust rotate intermediate` or `causewayctl trust rotate root`, in the clusters that use it: docs/reference/trust.md"
	chain := rotation.ParseDER(in.Identity)
	for _, c := range chain {
		if c.IsCA && c.CheckSignatureFrom(c) != nil {
			add("the intermediate CA", c, replaceCA)
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(in.Roots)) {
		add("the root CA of "+domain, rotation.RootOf(chain, rotation.ParseDER(in.Roots[domain])), replaceCA)
	}
	renewClient := "Issue a new one with `causewayctl store add-cluster`, and put it into the store's Secret: docs/reference/policy-store.md#set-up"
	if hasBuiltInStore(j) {
		renewClient = repairBuiltInSecret
	}
	for _, c := range rotation.ParseDER(in.StoreClient) {
		add("the store's client certificate", c, renewClient)
	}
	for _, c := range rotation.ParseDER(in.StoreMember) {
		add("the certificate of the store's member", c, renewClient)
	}
	add("the store's CA", rotation.RootOf(nil, rotation.ParseDER(in.StoreRoots)), "Run `causewayctl trust rotate store-ca` in the founder, or for an etcd of your own follow docs/reference/trust.md#your-own-etcd")
	return out
}

func certificateLifetime(j judge, role string, c *x509.Certificate, fix string) Result {
	warning := expiryWarning
	if !c.IsCA { // a short-lived one is renewed by a program, usually with a third of its life left
		warning = min(warning, c.NotAfter.Sub(c.NotBefore)/4)
	}
	name := fmt.Sprintf("%s, %q,", role, c.Subject.CommonName)
	switch left := c.NotAfter.Sub(j.Now); {
	case left <= 0:
		return expiry.fail("%s %s", name, certificateEnds(j, c.NotAfter)).fix("%s", fix)
	case c.NotBefore.Sub(j.Now) > maxSkew:
		return expiry.fail("%s is not valid before %s", name, c.NotBefore.UTC().Format(time.RFC3339)).fix("Correct the clock of this cluster, or of the machine that issued it.")
	case left < warning || left.Seconds() <= (1-rotation.WarnAt)*c.NotAfter.Sub(c.NotBefore).Seconds():
		return expiry.warn("%s %s", name, certificateEnds(j, c.NotAfter)).fix("%s", fix)
	}
	return expiry.ok("%s %s", name, certificateEnds(j, c.NotAfter))
}
