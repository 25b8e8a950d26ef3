package credentials

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Access is the policy store's endpoints, and the client certificate for them.
type Access struct {
	// BuiltIn is false for an external etcd.
	BuiltIn bool
	// Voters lists the clusters that run a voting member of the built-in store. It is empty until they are known.
	Voters []federation.ClusterName

	keyPair
	endpoints []string
	warning   string
	// withheld is true while the engine must not connect.
	withheld bool
}

// Apply adds the store's endpoints and credentials to s, so that the engine connects. It does nothing if a is nil or a.withheld is set.
func (a *Access) Apply(s *engine.Settings) {
	if a == nil || a.withheld {
		return
	}
	s.StoreEndpoints, s.StoreCA, s.StoreCert, s.StoreKey = a.endpoints, a.ca, a.cert, a.key
	if a.BuiltIn {
		s.StoreServerName, s.StoreWarning, s.StoreVoters = federation.StoreServerName(s.Federation), a.warning, a.Voters
	}
}

func (a *Access) withhold() *Access {
	if a == nil {
		return nil
	}
	out := *a
	out.withheld = true
	return &out
}

// Store reads the endpoints and credentials with which this cluster connects to the policy store.
type Store struct {
	reader    client.Reader
	namespace string
	lastValid *Access
}

// NewStore returns a Store for the operator's namespace. reader must not cache.
func NewStore(reader client.Reader, namespace string) *Store {
	return &Store{reader: reader, namespace: namespace}
}

// Observe returns the store's last valid endpoints and credentials, or nil if there have been none. endpoints comes from the
// spec. The Finding is the condition PolicyStoreReady. If it is empty, the caller gets that condition from StoreReady.
func (st *Store) Observe(ctx context.Context, f *api.MeshFederation, endpoints []string, awaitsAdmission bool) (*Access, finding.Finding, error) {
	if awaitsAdmission {
		return st.lastValid.withhold(), finding.Pending("waits for the admission: see the condition Joined"), nil
	}
	current, fault, err := st.storeSecret(ctx, f)
	if err != nil {
		return nil, finding.Finding{}, err
	}
	if fault.Reason == "" {
		builtIn, err := builtinstore.ReadStatus(ctx, st.reader, st.namespace)
		if err != nil {
			return nil, finding.Finding{}, err
		}
		current.endpoints = endpoints
		if builtIn.Describes(current.ca) {
			current.endpoints, current.warning = builtIn.With(endpoints...), builtIn.Warning()
			current.BuiltIn, current.Voters = true, builtIn.VoterNames()
		}
		st.lastValid = &current
	}
	switch {
	case st.lastValid == nil:
		return nil, fault, nil
	case len(st.lastValid.endpoints) == 0 && settings.DeclaresMembers(f):
		return st.lastValid.withhold(), finding.Pending("waits for the built-in store to start: see the pod " + builtinstore.Pod), nil
	case fault.Reason != "":
		fault.Message += "; what worked before stays in use"
	}
	return st.lastValid, fault, nil
}

// storeSecret reads the client certificate of the policy store; fault says why it
// cannot be used.
func (st *Store) storeSecret(ctx context.Context, f *api.MeshFederation) (out Access, fault finding.Finding, err error) {
	name := cmp.Or(f.Spec.PolicyStore.TLSSecretRef.Name, builtinstore.SecretClient)
	var secret corev1.Secret
	err = st.reader.Get(ctx, types.NamespacedName{Namespace: st.namespace, Name: name}, &secret)
	if apierrors.IsNotFound(err) {
		return out, finding.False(api.ReasonSecretNotFound, fmt.Sprintf(
			"Secret %s/%s does not exist: create it with ca.crt, tls.crt and tls.key of the policy store, or fix spec.policyStore.tlsSecretRef", st.namespace, name)), nil
	}
	if err != nil {
		return out, finding.Finding{}, err
	}
	ca, cert, key := builtinstore.TrustedCAs(secret.Data), secret.Data["tls.crt"], secret.Data["tls.key"]
	if _, err := tls.X509KeyPair(cert, key); err != nil {
		return out, finding.False(api.ReasonSecretInvalid, fmt.Sprintf("Secret %s/%s: tls.crt and tls.key: %v", st.namespace, name, err)), nil
	}
	if !x509.NewCertPool().AppendCertsFromPEM(ca) {
		return out, finding.False(api.ReasonSecretInvalid, fmt.Sprintf("Secret %s/%s: ca.crt holds no certificate: put the policy store's authority there", st.namespace, name)), nil
	}
	return Access{keyPair: keyPair{ca: ca, cert: cert, key: key}, BuiltIn: secret.Labels[builtinstore.Label] != ""}, finding.Finding{}, nil
}

// MemberCertificate returns the certificate of this cluster's member of the built-in store, or nil if it runs none.
func (st *Store) MemberCertificate(ctx context.Context) ([]byte, error) {
	var secret corev1.Secret
	err := st.reader.Get(ctx, client.ObjectKey{Namespace: st.namespace, Name: builtinstore.SecretServer}, &secret)
	return secret.Data[corev1.TLSCertKey], client.IgnoreNotFound(err)
}

// StoreReady returns the condition PolicyStoreReady as it follows from the engine's connection.
func StoreReady(v *reconcile.View) finding.Finding {
	switch {
	case !v.Configured:
		return finding.False(api.ReasonNotConfigured, "the operator has not applied the settings yet")
	case v.SelfRemoved():
		return finding.Removed(v)
	case v.Store.Withheld != "":
		return finding.False(v.Store.Withheld, v.Store.WhyWithheld)
	case v.Store.Connected && v.StoreSynced && v.Store.Reason != api.ReasonNoSpace:
		return finding.True(api.ReasonConnected, "the policy store answers")
	case v.Store.Reason == "Connected" || v.Store.Reason == "NotSynced":
		return finding.Pending("the policy store is being read")
	}
	reason := v.Store.Reason
	if reason == "Forbidden" { // the store rejects this cluster's user
		return finding.False(api.ReasonUntrusted, v.Store.Message+"; if this cluster was removed from the federation, `causewayctl status` in another member says so; if another has replaced it, run `causewayctl leave --force` here")
	}
	return finding.False(reason, v.Store.Message)
}
