package tokenstore

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

const (
	// StatusName is the name of the ConfigMap that holds the Status.
	StatusName = "causeway-admissions"

	statusKey = "status.json"
	// maxStatusBytes is below a ConfigMap's limit of 1 MiB.
	maxStatusBytes = 900 << 10
)

// Status is what the leading operator knows of admissions, for `causewayctl token` and for standbys.
type Status struct {
	Federation string `json:"federation"`
	// Inviter and ExternalStore go into new tokens.
	Inviter       jointoken.Inviter `json:"inviter"`
	ExternalStore bool              `json:"externalStore,omitempty"`
	// Obstacle says why this cluster may not admit others; empty if it may.
	Obstacle string `json:"obstacle,omitempty"`
	// Taken says of each name that cannot be invited why not, and what to do.
	Taken map[federation.ClusterName]string `json:"taken,omitempty"`
	// Holders are the clusters whose names a token can take over.
	Holders map[federation.ClusterName]Holder `json:"holders,omitempty"`
	// Charter is the one in force.
	Charter federation.Charter `json:"charter,omitzero"`
	// Admissions are those in force, the oldest first.
	Admissions []federation.Admission `json:"admissions,omitempty"`
	// Awaited are admitted clusters that have not registered since the policy store was restored.
	Awaited []federation.ClusterName `json:"awaited,omitempty"`

	meta metav1.ObjectMeta // of its ConfigMap, as it was read
}

// Holder is the cluster that has a name now.
type Holder struct {
	// Token is that of its admission; empty for the founder.
	Token        string                  `json:"token,omitempty"`
	Region       federation.Region       `json:"region"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction,omitempty"`
	// Obstacle says why it cannot be replaced now.
	Obstacle string `json:"obstacle,omitempty"`
}

// Status reads it. Before the operator has written one, apierrors.IsNotFound is true of the error.
func (s Store) Status(ctx context.Context) (Status, error) {
	var m corev1.ConfigMap
	if err := s.reader.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: StatusName}, &m); err != nil {
		return Status{}, fmt.Errorf("reading ConfigMap %s/%s: %w", s.namespace, StatusName, err)
	}
	var status Status
	if json.Unmarshal([]byte(m.Data[statusKey]), &status) != nil {
		status = Status{} // the operator writes it again
	}
	status.meta = m.ObjectMeta
	return status, nil
}

// SetStatus replaces old, which is the zero value if there was none. The ConfigMap, and every token
// that is created from it, is deleted with owner.
func (s Store) SetStatus(ctx context.Context, owner *api.MeshFederation, old, next Status) (err error) {
	m := &corev1.ConfigMap{ObjectMeta: old.meta, Data: map[string]string{statusKey: next.text()}}
	if m.Data[statusKey] == old.text() && metav1.IsControlledBy(m, owner) {
		return nil
	}
	m.Namespace, m.Name, m.Labels = s.namespace, StatusName, map[string]string{api.LabelManagedBy: api.ManagedBy}
	m.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, api.GroupVersion.WithKind("MeshFederation"))}
	if m.ResourceVersion == "" {
		err = s.writer.Create(ctx, m)
	} else {
		err = s.writer.Update(ctx, m)
	}
	if err != nil {
		return fmt.Errorf("writing ConfigMap %s/%s: %w", s.namespace, StatusName, err)
	}
	return nil
}

// text leaves out the newest admissions if not all fit. A standby then lacks those clusters' health
// records until it leads.
func (s Status) text() string {
	for {
		text, _ := json.Marshal(s) // strings and numbers cannot fail
		if len(text) <= maxStatusBytes || len(s.Admissions) == 0 {
			return string(text)
		}
		s.Admissions = s.Admissions[:len(s.Admissions)*3/4]
	}
}
