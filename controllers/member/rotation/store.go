package rotation

import (
	"bytes"
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// founderSecrets are those that cert-manager issues from the store's CA.
func founderSecrets() []string {
	return []string{builtinstore.SecretServer, builtinstore.SecretRoot, builtinstore.SecretClient}
}

// prepareStore checks a request about the built-in store, and makes the new key or CA.
func (r *round) prepareStore(ctx context.Context) (obstacles, error) {
	config, err := builtinstore.ReadConfig(ctx, r.reader, r.namespace)
	if err != nil {
		return nil, err
	}
	status, err := builtinstore.ReadStatus(ctx, r.reader, r.namespace)
	switch founder := config.Role == builtinstore.Founder; {
	case err != nil:
		return nil, err
	case status.ServerName == "":
		return nil, refuse("this federation has an etcd of its own, whose certificates you issue: see docs/reference/trust.md#your-own-etcd")
	case r.rotation.Kind == rotation.StoreCA && !founder:
		return nil, refuse("only the founder has the store's CA: run this in the cluster in which `causewayctl init` ran")
	case r.rotation.Kind == rotation.StoreCA:
		return nil, r.prepareStoreCA(ctx)
	case founder:
		r.rotation.OldKeys, err = r.leafKeys(ctx, founderSecrets()...)
		return nil, err
	}
	key, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	request, err := pki.NewRequest(key, string(r.view.Self))
	if err != nil {
		return nil, err
	}
	if err := r.putSecret(ctx, builtinstore.SecretNextKey, r.owner, map[string][]byte{corev1.TLSPrivateKeyKey: key}); err != nil {
		return nil, err
	}
	if r.rotation.OldKeys, err = r.leafKeys(ctx, builtinstore.SecretClient); err == nil {
		r.rotation.StoreRequest = string(request)
	}
	return nil, err
}

func (r *round) prepareStoreCA(ctx context.Context) error {
	secret, err := r.secret(ctx, builtinstore.SecretCA)
	if err != nil {
		return err
	}
	next, err := r.generateCA(ctx, secret)
	if err != nil {
		return err
	}
	r.rotation.Roots, r.rotation.OldKeys = string(rotation.Encode(next...)), rotation.KeysOf(rotation.Certificates(secret.Data[corev1.TLSCertKey]))
	return nil
}

// activateStoreClient waits until the operator reaches the store with a new key. The founder gets its
// certificates from cert-manager. Another cluster's statement has a request, which the founder answers.
func (r *round) activateStoreClient(ctx context.Context) (obstacles, error) {
	if r.rotation.StoreRequest == "" {
		if _, found, err := r.replace(ctx, founderSecrets()...); len(found) > 0 || err != nil {
			return found, err
		}
	}
	if r.old(rotation.ParseDER(r.deps.Engine.Certificates().StoreClient), nil) {
		return waitFor("the new certificate is not in use yet: the founder's operator issues it, and must run this release")
	}
	return nil, nil
}

// trustStoreCAs makes the founder trust a bundle in place of its Secrets' ca.crt, which cert-manager
// keeps. The store's controller passes it on to the other clusters. Nil goes back to ca.crt.
func (r *round) trustStoreCAs(ctx context.Context, bundle []byte) error {
	var errs []error
	for _, name := range founderSecrets() {
		s, err := r.secret(ctx, name)
		if err == nil && !bytes.Equal(s.Data[builtinstore.KeyRotation], bundle) {
			if s.Data[builtinstore.KeyRotation] = bundle; bundle == nil {
				delete(s.Data, builtinstore.KeyRotation)
			}
			err = put(ctx, r.writer, s)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// storeReceipt says what the operator and this cluster's member of the store use now.
func (r *round) storeReceipt(ctx context.Context) (*rotation.StoreReceipt, error) {
	in := r.deps.Engine.Certificates()
	cas, presented := rotation.ParseDER(in.StoreRoots), rotation.ParseDER(in.StoreClient)
	member, hosts, err := r.deps.Store.ProbeMember(ctx, r.owner.Spec.Federation)
	switch {
	case err != nil:
		return nil, err
	case hosts && member.TrustedCAs != len(cas):
		return nil, errors.New("this cluster's member of the store has not loaded the CAs: the kubelet can take 2 minutes to update a mounted Secret")
	case hosts:
		presented = append(presented, member.Certificate, member.Last)
	}
	receipt := &rotation.StoreReceipt{CAs: rotation.KeysOf(cas)}
	for _, ca := range cas {
		if identity.Signs(ca, presented) {
			receipt.Issuers = append(receipt.Issuers, identity.KeyOf(ca))
		}
	}
	return receipt, nil
}

// awaitStore returns the clusters, this one included, whose receipts do not satisfy ok.
func (r *round) awaitStore(ctx context.Context, lacks string, ok func(rotation.StoreReceipt) bool) (obstacles, error) {
	found := r.audience.AtStore(ok, lacks)
	own, err := r.storeReceipt(ctx)
	if err == nil && !ok(*own) {
		found = append(found, rotation.Wait("this cluster %s", lacks))
	}
	return found, err
}

func (r *round) publishStoreCA(ctx context.Context) (obstacles, error) {
	old, err := r.secret(ctx, builtinstore.SecretCA)
	if err != nil {
		return nil, err
	}
	if err := r.trustStoreCAs(ctx, append([]byte(r.rotation.Roots), old.Data[corev1.TLSCertKey]...)); err != nil {
		return nil, err
	}
	return r.awaitStore(ctx, "does not trust the new CA yet", func(s rotation.StoreReceipt) bool { return slices.Contains(s.CAs, r.rotation.NextCA) })
}

// activateStoreCA swaps the CA. The store's controller then issues the other clusters' certificates again.
func (r *round) activateStoreCA(ctx context.Context) (obstacles, error) {
	secret, err := r.secret(ctx, builtinstore.SecretCA)
	if err != nil {
		return nil, err
	}
	if found, err := r.installCA(ctx, secret); len(found) > 0 || err != nil {
		return found, err
	}
	if _, found, err := r.replace(ctx, founderSecrets()...); len(found) > 0 || err != nil {
		return found, err
	}
	return r.awaitStore(ctx, "still presents a certificate of the old CA", func(s rotation.StoreReceipt) bool { return r.onlyNextCA(s.Issuers) })
}

func (r *round) retireStoreCA(ctx context.Context) (obstacles, error) {
	if err := r.trustStoreCAs(ctx, nil); err != nil {
		return nil, err
	}
	return r.awaitStore(ctx, "still trusts the old CA", func(s rotation.StoreReceipt) bool { return r.onlyNextCA(s.CAs) })
}

func (r *round) onlyNextCA(keys []identity.KeyID) bool {
	return slices.Equal(keys, []identity.KeyID{r.rotation.NextCA})
}
