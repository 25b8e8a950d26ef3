package builtinstore

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/founding"
	"github.com/causeway-mesh/causeway/federation"
)

// Role is a cluster's part in the built-in store.
type Role string

// The roles. A cluster that runs no member has the empty one.
const (
	// Founder runs the first member, and holds the CA and the root user.
	Founder Role = "Founder"
	// Joiner runs a member that the founder adds.
	Joiner Role = "Joiner"
)

// Config is what the chart's values under store say.
type Config struct {
	Role Role
	// Endpoint is the URL of the cluster's own member, inside the cluster.
	Endpoint string
	// Members are the other clusters in which the founder wants members.
	Members []federation.ClusterName
	// Declared says that the values declare the members. They then say neither who the founder is, nor where members run.
	Declared bool
	// memberless says that the cluster is declared as no voter. A founder keeps its role, because it keeps the CA.
	memberless bool
	// evictable says that the values turn the member's disruption budget off.
	evictable bool
	// Recovered says that the cluster is the Founder by a recovery, and not by its values.
	Recovered bool

	record RecoveryRecord
}

// ReadConfig returns the zero Config in a cluster that runs no member.
func ReadConfig(ctx context.Context, reader client.Reader, namespace string) (Config, error) {
	var m corev1.ConfigMap
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: Name}, &m); client.IgnoreNotFound(err) != nil {
		return Config{}, fmt.Errorf("reading ConfigMap %s/%s: %w", namespace, Name, err)
	}
	c := Config{Role: Role(m.Data["ROLE"]), Endpoint: m.Data["ENDPOINT"], evictable: m.Data["DISRUPTION_BUDGET"] == "false"}
	for name := range strings.FieldsSeq(m.Data["MEMBERS"]) {
		c.Members = append(c.Members, federation.ClusterName(name))
	}
	var err error
	switch c.record, err = ReadRecovery(ctx, reader, namespace); {
	case c.record.Recovery.Own && c.record.Recovery.Stage != Leaving:
		c.Role, c.Recovered, c.Members = Founder, true, nil
	case c.record.Recovery.Number > 0 && c.Role == Founder:
		c.Role = Joiner
	}
	if err != nil || c.Role != roleDeclared {
		return c, err
	}
	record, err := founding.Read(ctx, reader, namespace)
	switch c.Declared, c.memberless = true, m.Data["HOSTS"] == "false"; {
	case record != nil:
		c.Role = Founder
	case c.memberless:
		c.Role = ""
	default:
		c.Role = Joiner
	}
	return c, err
}
