package builtinstore

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// ConfigMapRecovery holds a RecoveryRecord. No manifest has it, so no sync undoes a recovery.
	ConfigMapRecovery = "causeway-recovery"

	keyRecovery, keyHeard, keyConfirmation = "recovery.json", "heard.json", "confirmation"
	// requestPrefix and a cluster's name make the key of its certificate request. An empty one has been answered.
	requestPrefix = "request."
)

// Stage is how far a cluster has come in a recovery.
type Stage string

// The stages, in their order.
const (
	// Leaving means that the cluster gives up its part in the old store.
	Leaving Stage = "Leaving"
	// Switched means that it follows the new one. The host starts and fills that.
	Switched Stage = "Switched"
	// Done means that the command has seen all survivors follow. Only the host gets there.
	Done Stage = "Done"
)

// Recovery is a cluster's part in a recovery, as `causewayctl recover` has written it.
type Recovery struct {
	federation.Recovered
	// Hosts are those of this and the earlier recoveries.
	Hosts []federation.ClusterName `json:"hosts"`
	// Absent are the members that were lost or left out.
	Absent []federation.ClusterName `json:"absent"`
	// Own says that this cluster is the host.
	Own   bool  `json:"own"`
	Stage Stage `json:"stage"`
}

// RecoveryRecord is the content of ConfigMapRecovery. It is zero in a federation that was never recovered.
type RecoveryRecord struct {
	Recovery Recovery
	// Heard is the latest recovery that the operator knows of.
	Heard federation.Recovery

	confirmation string
	requests     map[federation.ClusterName]string
}

// ReadRecovery reads ConfigMapRecovery.
func ReadRecovery(ctx context.Context, reader client.Reader, namespace string) (r RecoveryRecord, err error) {
	var m corev1.ConfigMap
	if err := (objects{reader: reader, namespace: namespace}).get(ctx, ConfigMapRecovery, &m); client.IgnoreNotFound(err) != nil {
		return r, fmt.Errorf("reading ConfigMap %s/%s: %w", namespace, ConfigMapRecovery, err)
	}
	r.confirmation, r.requests = m.Data[keyConfirmation], map[federation.ClusterName]string{}
	for key, text := range m.Data {
		switch cluster, request := strings.CutPrefix(key, requestPrefix); {
		case request && text != "":
			r.requests[federation.ClusterName(cluster)] = text
		case key == keyRecovery:
			err = json.Unmarshal([]byte(text), &r.Recovery)
		case key == keyHeard:
			err = json.Unmarshal([]byte(text), &r.Heard)
		}
		if err != nil {
			return r, fmt.Errorf("%s in ConfigMap %s/%s is damaged, copy it from another member: %w", key, namespace, ConfigMapRecovery, err)
		}
	}
	return r, nil
}

// ForEngine returns the record as the engine's settings have it. A cluster that has not switched has only heard of its recovery.
func (r RecoveryRecord) ForEngine() reconcile.Recovery {
	out := reconcile.Recovery{Hosts: r.Recovery.Hosts, Heard: r.Heard.Or(r.Recovery.Recovery), Confirmation: r.confirmation}
	if r.Recovery.Stage != Leaving {
		out.Joined = r.Recovery.Recovered
	}
	return out
}

// WriteRecovery records a cluster's part in a recovery.
func WriteRecovery(ctx context.Context, c client.Writer, namespace string, r Recovery) error {
	text, _ := json.Marshal(r) // strings and numbers cannot fail
	return objects{client: c, namespace: namespace}.noteRecovery(ctx, keyRecovery, string(text))
}

// WriteHeard records that a cluster knows of a recovery, so that its next operator does too.
func WriteHeard(ctx context.Context, c client.Writer, namespace string, r federation.Recovery) error {
	text, _ := json.Marshal(r) // a string and a number cannot fail
	return objects{client: c, namespace: namespace}.noteRecovery(ctx, keyHeard, string(text))
}

// ConfirmNoRecovery gives the leading operator a person's word that nobody has recovered the federation.
func ConfirmNoRecovery(ctx context.Context, c client.Writer, namespace string) error {
	return objects{client: c, namespace: namespace}.noteRecovery(ctx, keyConfirmation, time.Now().UTC().Format(time.RFC3339Nano))
}

// noteRecovery sets one key. The record has no owner: like the store's CA, it outlives an uninstall.
func (o objects) noteRecovery(ctx context.Context, key, text string) error {
	return o.write(ctx, &corev1.ConfigMap{ObjectMeta: o.meta(ConfigMapRecovery, nil), Data: map[string]string{key: text}})
}
