// Package founding keeps the record by which a cluster knows that it has founded its federation. Manifests cannot say
// that, because they also reach a cluster that was rebuilt.
//
// It leaves the decision to controllers/member/federation. Any goroutine may call it.
package founding

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Name is that of the ConfigMap. It has no owner: like the founder's keys, it outlives an uninstall.
const Name = "causeway-founding"

const key = "founding.json"

// Record is what a founder keeps.
type Record struct {
	Federation string                 `json:"federation"`
	Cluster    federation.ClusterName `json:"cluster"`
	InstanceID string                 `json:"instanceID"`
	// Roots are all that the cluster has had. A reference with one of them is its own.
	Roots []identity.KeyID `json:"roots"`
	// Authors are those that its settings last named; empty is every member.
	Authors []federation.ClusterName `json:"authors,omitempty"`
	// Joined says that another cluster has been a member.
	Joined bool `json:"joined,omitempty"`
}

// Read returns nil in a cluster that has founded nothing.
func Read(ctx context.Context, reader client.Reader, namespace string) (*Record, error) {
	var m corev1.ConfigMap
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: Name}, &m); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	var r Record
	if err := json.Unmarshal([]byte(m.Data[key]), &r); err != nil {
		return nil, fmt.Errorf("ConfigMap %s/%s is damaged, restore or delete it: %w", namespace, Name, err)
	}
	return &r, nil
}

// Write creates or replaces the record.
func Write(ctx context.Context, writer client.Writer, namespace string, r Record) error {
	text, _ := json.Marshal(r) // strings cannot fail
	m := &corev1.ConfigMap{
		Namespace: namespace, Name: Name, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy},
		Data: map[string]string{key: string(text)},
	}
	err := writer.Create(ctx, m)
	if apierrors.IsAlreadyExists(err) {
		err = writer.Update(ctx, m)
	}
	if err != nil {
		return fmt.Errorf("writing ConfigMap %s/%s: %w", namespace, Name, err)
	}
	return nil
}
