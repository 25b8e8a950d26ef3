package builtinstore

import (
	"context"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/founding"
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

// HasOwnCA reports whether cert-manager keeps the CA of a store in this cluster.
func HasOwnCA(ctx context.Context, reader client.Reader, namespace string) (bool, error) {
	err := objects{reader: reader, namespace: namespace}.get(ctx, SecretCA, &certmanager.Certificate{})
	return err == nil, client.IgnoreNotFound(err)
}
