package builtinstore

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=configmaps,verbs=get;create;update;patch
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,verbs=get;create
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,resourceNames=causeway-store;causeway-store-server;causeway-store-ca;causeway-store-root,verbs=patch

// objects reads and writes the store's Secrets and ConfigMaps.
type objects struct {
	client    client.Writer
	reader    client.Reader // uncached
	namespace string
}

func (o objects) get(ctx context.Context, name string, into client.Object) error {
	return o.reader.Get(ctx, client.ObjectKey{Namespace: o.namespace, Name: name}, into)
}

// meta is that of a new object. One with an owner goes when the cluster leaves the federation.
func (o objects) meta(name string, owner *api.MeshFederation) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: o.namespace, Name: name, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy, Label: "true"}}
	if owner != nil {
		m.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, api.GroupVersion.WithKind("MeshFederation"))}
	}
	return m
}

// write creates an object, or sets its keys in the one that exists. It reads nothing, so any client will do.
func (o objects) write(ctx context.Context, object client.Object) error {
	err := o.client.Create(ctx, object)
	if apierrors.IsAlreadyExists(err) {
		err = o.client.Patch(ctx, object, client.Merge)
	}
	if err != nil {
		return fmt.Errorf("writing %s/%s: %w", o.namespace, object.GetName(), err)
	}
	return nil
}

// ensureConfigMap writes data, unless it is there.
func (o objects) ensureConfigMap(ctx context.Context, name string, owner *api.MeshFederation, data map[string]string) error {
	var have corev1.ConfigMap
	if err := o.get(ctx, name, &have); err == nil && maps.Equal(have.Data, data) {
		return nil
	}
	return o.write(ctx, &corev1.ConfigMap{ObjectMeta: o.meta(name, owner), Data: data})
}

func (s Status) data() map[string]string {
	text, _ := json.MarshalIndent(s, "", "  ") // strings and booleans cannot fail
	return map[string]string{statusKey: string(text)}
}

// keyPair is the content of a TLS Secret, as PEM.
type keyPair struct{ ca, cert, key []byte }

func (o objects) keyPair(ctx context.Context, name string) (keyPair, error) {
	var s corev1.Secret
	if err := o.get(ctx, name, &s); err != nil {
		return keyPair{}, fmt.Errorf("reading Secret %s/%s: %w", o.namespace, name, err)
	}
	return keyPair{ca: TrustedCAs(s.Data), cert: s.Data[keyCert], key: s.Data[keyKey]}, nil
}

func (o objects) writeKeyPair(ctx context.Context, name string, owner *api.MeshFederation, p keyPair) error {
	return o.write(ctx, &corev1.Secret{ObjectMeta: o.meta(name, owner), Data: map[string][]byte{keyCA: p.ca, keyCert: p.cert, keyKey: p.key}})
}

// ensureKeyPair writes p, unless it is there. It refuses a certificate that does not fit the key and the CA.
func (o objects) ensureKeyPair(ctx context.Context, name string, owner *api.MeshFederation, p keyPair) error {
	if have, err := o.keyPair(ctx, name); err == nil && bytes.Equal(have.cert, p.cert) && bytes.Equal(have.ca, p.ca) {
		return nil
	}
	if err := p.verify(); err != nil {
		return fmt.Errorf("the certificate that was published for Secret %s: %w", name, err)
	}
	return o.writeKeyPair(ctx, name, owner, p)
}

func (p keyPair) verify() error {
	trust, err := p.tls("")
	if err != nil {
		return err
	}
	chain := x509.NewCertPool()
	chain.AppendCertsFromPEM(p.cert)
	_, err = trust.Certificates[0].Leaf.Verify(x509.VerifyOptions{Roots: trust.RootCAs, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err
}

func (p keyPair) tls(serverName string) (*tls.Config, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(p.ca) {
		return nil, errors.New("ca.crt holds no certificate")
	}
	cert, err := tls.X509KeyPair(p.cert, p.key)
	if err != nil {
		return nil, fmt.Errorf("reading tls.crt and tls.key: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, Certificates: []tls.Certificate{cert}, ServerName: serverName}, nil
}
