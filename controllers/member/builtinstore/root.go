package builtinstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

// AsRoot returns how an administrator reaches the store, from an author's objects, or ErrAbsent. local
// is the address of that cluster's own member, if it has one. Only the cluster resolves it: the caller sets
// a Dial that leads there.
func AsRoot(ctx context.Context, reader client.Reader, namespace string) (cfg admin.Config, local string, err error) {
	own, err := ReadConfig(ctx, reader, namespace)
	if err != nil {
		return cfg, "", err
	}
	status, err := ReadStatus(ctx, reader, namespace)
	if err != nil {
		return cfg, "", err
	}
	if own.Role != Founder && !status.Admin {
		return cfg, "", ErrAbsent
	}
	if status.ServerName == "" {
		return cfg, "", errors.New("the operator has not set up the built-in policy store yet: try again in a few seconds, or see `causewayctl status`")
	}
	pair, err := objects{reader: reader, namespace: namespace}.keyPair(ctx, SecretRoot)
	if err != nil {
		return cfg, "", err
	}
	if cfg.TLS, err = pair.tls(status.ServerName); err != nil {
		return cfg, "", fmt.Errorf("secret %s/%s: %w", namespace, SecretRoot, err)
	}
	if slices.Contains(status.Endpoints, own.Endpoint) || len(status.Endpoints) == 0 { // a learner serves nobody
		cfg.Endpoints = []string{own.Endpoint}
	}
	for _, e := range status.Endpoints {
		if e != own.Endpoint {
			cfg.Endpoints = append(cfg.Endpoints, e)
		}
	}
	return cfg, strings.TrimPrefix(own.Endpoint, "https://"), nil
}

// Forget deletes a cluster's enrolment in the founder. It comes before an administrator removes the
// cluster's user, which the operator would else create again.
func Forget(ctx context.Context, c client.Writer, namespace string, cluster federation.ClusterName) error {
	gone := map[string]*string{}
	for _, suffix := range suffixes() {
		gone[string(cluster)+suffix] = nil
	}
	patch, err := json.Marshal(map[string]map[string]*string{"data": gone})
	if err != nil {
		return err
	}
	record := &corev1.ConfigMap{ObjectMeta: objects{namespace: namespace}.meta(ConfigMapEnrolments, nil)}
	if err := c.Patch(ctx, record, client.RawPatch(types.MergePatchType, patch)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting the enrolment of %s from ConfigMap %s/%s: %w", cluster, namespace, ConfigMapEnrolments, err)
	}
	return nil
}
