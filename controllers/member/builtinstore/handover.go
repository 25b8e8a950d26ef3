package builtinstore

// This file has both sides of moving a cluster to a new store: the calls of `causewayctl recover`, and the steps of the host's round.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// Discard deletes what a cluster has of a store that is lost: its certificates and keys, and its member's data. Call it
// when the chart has no member any more. It reports whether all is gone; the claim stays until its pod has ended.
func Discard(ctx context.Context, c client.Client, namespace string) (gone bool, err error) {
	o := objects{client: c, reader: c, namespace: namespace}
	secrets := []string{SecretCA, SecretRoot, SecretServer}
	var all []client.Object
	for _, name := range append(secrets, SecretClient) { // first, or cert-manager makes the Secrets again
		all = append(all, &certmanager.Certificate{ObjectMeta: o.meta(name, nil)})
	}
	for _, name := range secrets {
		all = append(all, &corev1.Secret{ObjectMeta: o.meta(name, nil)})
	}
	for _, name := range []string{ConfigMapMember, ConfigMapEnrolments, ConfigMapRestore, configMapPeers} {
		all = append(all, &corev1.ConfigMap{ObjectMeta: o.meta(name, nil)})
	}
	gone = true
	for _, object := range append(all, &corev1.PersistentVolumeClaim{ObjectMeta: o.meta(Claim, nil)}) {
		err := c.Delete(ctx, object)
		if client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("deleting %s/%s: %w", namespace, object.GetName(), err)
		}
		gone = gone && err != nil
	}
	// The operator would create a deleted Secret again, and cert-manager would take the old certificate for its own.
	empty := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"data":{%q:"",%q:"",%q:null}}`, keyCert, keyKey, KeyRotation))
	if err := c.Patch(ctx, &corev1.Secret{ObjectMeta: o.meta(SecretClient, nil)}, empty); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("emptying Secret %s/%s: %w", namespace, SecretClient, err)
	}
	return gone, nil
}

// HasMemberCertificate reports whether the pod of this cluster's member could start.
func HasMemberCertificate(ctx context.Context, reader client.Reader, namespace string) (bool, error) {
	pair, err := objects{reader: reader, namespace: namespace}.keyPair(ctx, SecretServer)
	return len(pair.cert) > 0, client.IgnoreNotFound(err)
}

// Request asks the founder's operator to enrol a member for the key of a PEM certificate request.
func Request(ctx context.Context, founder client.Writer, namespace string, cluster federation.ClusterName, requestPEM []byte) error {
	return objects{client: founder, namespace: namespace}.noteRecovery(ctx, requestPrefix+string(cluster), string(requestPEM))
}

// Answer returns the founder's answer to a Request; nil while there is none.
func Answer(ctx context.Context, founder client.Reader, namespace string, cluster federation.ClusterName, requestPEM []byte) (*Enrolment, error) {
	o := objects{reader: founder, namespace: namespace}
	record, err := ReadRecovery(ctx, founder, namespace)
	if err != nil || record.requests[cluster] != "" {
		return nil, err
	}
	var e enrolments
	key, parsing := pki.RequestedKey(requestPEM)
	own, reading := o.keyPair(ctx, SecretRoot)
	status, err := ReadStatus(ctx, founder, namespace)
	if err := errors.Join(parsing, reading, err, o.get(ctx, ConfigMapEnrolments, &e.ConfigMap)); err != nil {
		return nil, err
	}
	entry := string(cluster) + clientSuffix
	out := Enrolment{Certificate: []byte(e.Data[entry]), CA: own.ca, ServerName: status.ServerName, Endpoints: status.gateways()}
	if e.certifies(entry, key) == nil || !status.Describes(own.ca) || len(out.Endpoints) == 0 {
		return nil, nil
	}
	return &out, nil
}

// silent is Status.Silent.
func (r *round) silent() (names []federation.ClusterName) {
	for _, m := range r.view.Members {
		if m.Silent() && !r.view.Store.Connected {
			names = append(names, m.Name)
		}
	}
	return names
}

func (r *round) noteSilent(ctx context.Context) error {
	silent := r.silent()
	if r.status.CA == "" || slices.Equal(silent, r.status.Silent) {
		return nil
	}
	r.status.Silent = silent
	return r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data())
}

// fill gives the store of a recovery the values that the command has left here. They are outdated once the store
// has a charter of its own, also if the command was interrupted and has not deleted them.
func (r *round) fill(ctx context.Context) error {
	recovery := r.cfg.record.Recovery
	if !recovery.Own || recovery.Stage != Switched || !recovery.Follows(r.view.Charter.Recovered.Recovery) {
		return nil
	}
	values, _, err := r.seed.Recall(ctx)
	if err != nil || values == nil {
		return err
	}
	seeded, err := r.admin.Seed(ctx, r.federation, values, recovery.Absent)
	if seeded {
		log.FromContext(ctx).Info("filled and accepted the policy store of a recovery", "number", recovery.Number, "lost", recovery.Lost)
	}
	return err
}

// answerRequests enrols the members that a command has asked for.
func (r *round) answerRequests(ctx context.Context, e *enrolments) error {
	if r.cfg.Role != Founder {
		return nil
	}
	for cluster, request := range r.cfg.record.requests {
		key, err := pki.RequestedKey([]byte(request))
		if _, removed := r.removed[cluster]; errors.Join(err, r.checkName(cluster)) == nil && !removed {
			r.applied.forget(cluster)
			if err := e.enrol(cluster, key); err != nil {
				return err
			}
			if err := r.serve(ctx, e, cluster); err != nil {
				return err
			}
		}
		if err := r.noteRecovery(ctx, requestPrefix+string(cluster), ""); err != nil {
			return err
		}
	}
	return nil
}
