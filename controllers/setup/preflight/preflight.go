// Package preflight looks whether the operator can work in its cluster before the
// controllers start: is the kind MeshFederation there, and may it do what it must?
//
// It owns the list of what is needed and the words that say what to do. It leaves
// to the caller when to look again, and to controllers/member/federation all other
// kinds, whose absence is a condition and stops nothing.
//
// Any goroutine.
//
// Invariants:
//  1. All faults are told at once.
//  2. An API server that does not answer is no finding: the error says so.
//  3. An operator that may not ask for its rights is taken to have them.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
)

// kind is one that the controllers watch, with the right that they need most.
type kind struct {
	group, version, resource string
	namespace                string // of Causeway's own objects; empty is everywhere
	verb                     string
}

func neededKinds(namespace string) []kind {
	own, multicluster := api.GroupVersion, mcs.SchemeGroupVersion
	return []kind{
		{own.Group, own.Version, "meshfederations", "", "watch"},
		{own.Group, own.Version, "routingpolicies", "", "watch"},
		{own.Group, own.Version, "effectivepolicies", "", "create"},
		{own.Group, own.Version, "drains", "", "watch"},
		{own.Group, own.Version, "failoverdrills", "", "watch"},
		{multicluster.Group, multicluster.Version, "serviceexports", "", "watch"},
		{multicluster.Group, multicluster.Version, "serviceimports", "", "create"},
		{"", "v1", "namespaces", "", "watch"},
		{"", "v1", "services", "", "create"},
		{"discovery.k8s.io", "v1", "endpointslices", "", "create"},
		{"", "v1", "secrets", namespace, "get"},
		{"", "v1", "pods", namespace, "get"},
		{"coordination.k8s.io", "v1", "leases", namespace, "update"},
	}
}

// Check returns nil when the controllers can start. The error names the missing
// kinds and rights, and says what to do about it.
func Check(ctx context.Context, client kubernetes.Interface, namespace string) error {
	absent, err := kinds.FindAbsent(ctx, client.Discovery())
	if err != nil {
		return unansweredError{err}
	}
	// A review is a write, which webhooks may delay. In a row they would add up.
	needed := neededKinds(namespace)
	forbidden := make([]string, len(needed))
	var reviews errgroup.Group
	for i, k := range needed {
		if absent.Has(k.name()) {
			continue
		}
		reviews.Go(func() error {
			allowed, err := may(ctx, client, k)
			if !allowed {
				forbidden[i] = k.verb + " " + k.name()
			}
			return err
		})
	}
	if err := reviews.Wait(); err != nil {
		return unansweredError{fmt.Errorf("asking the API server for the operator's rights: %w", err)}
	}
	forbidden = slices.DeleteFunc(forbidden, func(right string) bool { return right == "" })
	if absent.Has(kinds.MeshFederations) {
		err = errors.New(absent.String())
	}
	return errors.Join(err, rightsMissing(forbidden))
}

type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

// Unanswered reports whether an error of Check is a failed request, and no finding.
func Unanswered(err error) bool { return errors.As(err, new(unansweredError)) }

func rightsMissing(rights []string) error {
	if len(rights) == 0 {
		return nil
	}
	return fmt.Errorf("the operator's ServiceAccount may not %s: apply config/rbac, or bind its ClusterRole and Role causeway-operator", strings.Join(rights, ", "))
}

// may asks whether the operator has a right. A cluster may withhold the question
// itself (system:basic-user); the controllers then tell what they lack.
func may(ctx context.Context, client kubernetes.Interface, k kind) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: k.namespace, Verb: k.verb, Group: k.group, Version: k.version, Resource: k.resource,
		},
	}}
	answer, err := client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	if apierrors.IsForbidden(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return answer.Status.Allowed, nil
}

func (k kind) name() string {
	if k.group == "" {
		return k.resource
	}
	return k.resource + "." + k.group
}
