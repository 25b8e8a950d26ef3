package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
)

// refusal lists faults that were found before anything was changed; nil if there are none.
func refusal(faults ...error) error {
	faults = slices.DeleteFunc(faults, func(err error) bool { return err == nil })
	if len(faults) == 0 {
		return nil
	}
	for i, fault := range faults {
		faults[i] = fmt.Errorf("  - %w", fault)
	}
	return fmt.Errorf("nothing was changed, because:\n%w", errors.Join(faults...))
}

// check returns what the cluster lacks for an installation with these values.
func (c *Cluster) check(ctx context.Context, values release.Values, dns DNSMode) []error {
	all, err := values.WithDefaults()
	if err != nil {
		return []error{err}
	}
	faults := []error{c.checkPermissions(ctx), c.checkCertManager(ctx), c.checkIssuer(ctx, all)}
	if !all.Bool("meshFederation.create") {
		faults = append(faults, errors.New("meshFederation.create is false: to write the MeshFederation yourself, install with helm"))
	}
	if all.Bool("store.enabled") {
		faults = append(faults, CheckStorage(ctx, c.kube, all.Text("store.storageClass"), all.Text("store.size")))
	}
	if ownStore(all) {
		faults = append(faults, c.checkStoreSecret(ctx, all.Text("policyStore.secretName")))
	}
	c.warnOfServiceLB(ctx, all)
	forwardsDNS := dns != DNSSkip && all.Bool("dns.enabled")
	faults = append(faults, c.checkRivals(ctx, forwardsDNS)...)
	if forwardsDNS {
		if err := clusterdns.CheckWritable(ctx, c.kube, namespace); err != nil {
			faults = append(faults, fmt.Errorf("%w; --dns=%s installs without the forwarding rule", err, DNSSkip))
		}
	}
	return faults
}

// checkPermissions asks for the widest permissions that the chart needs.
func (c *Cluster) checkPermissions(ctx context.Context) error {
	var denied []string
	for _, want := range []authorizationv1.ResourceAttributes{
		{Verb: "create", Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"},
		{Verb: "create", Group: "rbac.authorization.k8s.io", Resource: "clusterrolebindings"},
		{Verb: "create", Group: "admissionregistration.k8s.io", Resource: "validatingadmissionpolicies"},
		{Verb: "create", Group: "apps", Resource: "deployments", Namespace: namespace},
		{Verb: "create", Resource: "secrets", Namespace: namespace},
	} {
		review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &want}}
		if err := c.kube.Create(ctx, review); err != nil {
			return fmt.Errorf("asking for your permissions: %w", err)
		}
		if !review.Status.Allowed {
			denied = append(denied, want.Resource)
		}
	}
	if len(denied) > 0 {
		return fmt.Errorf("you may not create %s: run the command as an administrator of the cluster", strings.Join(denied, ", "))
	}
	return nil
}

// checkCertManager creates an Issuer as a dry run, which also passes through cert-manager's webhook.
func (c *Cluster) checkCertManager(ctx context.Context) error {
	probe := &certmanager.Issuer{Namespace: metav1.NamespaceDefault, GenerateName: "causeway-check-"}
	probe.Spec.SelfSigned = &certmanager.SelfSignedIssuer{}
	switch err := c.kube.Create(ctx, probe, client.DryRunAll); {
	case meta.IsNoMatchError(err):
		return errors.New("cert-manager is not installed: install it first, see https://cert-manager.io/docs/installation")
	case apierrors.IsInternalError(err):
		return fmt.Errorf("cert-manager does not answer: wait until its pods are ready, and run the command again: %w", err)
	}
	return nil // a policy of the cluster may well forbid this very Issuer
}

// checkIssuer looks for the user's own issuer, unless it is an external one.
func (c *Cluster) checkIssuer(ctx context.Context, all release.Values) error {
	key, kind := client.ObjectKey{Name: all.Text("issuerRef.name")}, all.Text("issuerRef.kind")
	if key.Name == "" || all.Text("issuerRef.group") != certmanager.SchemeGroupVersion.Group {
		return nil
	}
	issuer, where := client.Object(&certmanager.ClusterIssuer{}), ""
	if kind == certmanager.IssuerKind {
		issuer, key.Namespace, where = &certmanager.Issuer{}, namespace, " in namespace "+namespace
	}
	if found, err := c.exists(ctx, key, issuer); found || err != nil {
		return err
	}
	return fmt.Errorf("there is no %s %s%s: create it first, or name no issuer, and this cluster gets a root CA of its own", kind, key.Name, where)
}

func (c *Cluster) checkStoreSecret(ctx context.Context, name string) error {
	var secret corev1.Secret
	if _, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &secret); err != nil {
		return err
	}
	if slices.ContainsFunc([]string{"ca.crt", "tls.crt", "tls.key"}, func(key string) bool { return len(secret.Data[key]) == 0 }) {
		return fmt.Errorf("your own etcd needs the Secret %s/%s, with its CA (ca.crt) and this cluster's client certificate (tls.crt, tls.key): create it first", namespace, name)
	}
	return nil
}

// checkSecretNames refuses a new installation that would overwrite Secrets of the user's, which leave would then delete.
func (c *Cluster) checkSecretNames(ctx context.Context, values release.Values) (faults []error) {
	check := func(name, label string) {
		var secret corev1.Secret
		found, err := c.exists(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &secret)
		if found && secret.Labels[label] == "" {
			err = fmt.Errorf("the Secret %s/%s would be overwritten: move it away, or use your own etcd (--store-endpoints) or issuer (--issuer) if it belongs to one", namespace, name)
		}
		faults = append(faults, err)
	}
	if values.Bool("issuer.create") {
		check(rootSecret, api.LabelManagedBy)
	}
	if !ownStore(values) {
		for _, name := range []string{builtinstore.SecretClient, builtinstore.SecretServer, builtinstore.SecretRoot, builtinstore.SecretCA} {
			check(name, builtinstore.Label)
		}
	}
	return faults
}
