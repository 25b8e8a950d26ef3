package failback

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// answerTimeout is how long an operator may take to list the holds in a policy's status.
const answerTimeout = 15 * time.Second

// ownersStatus is the part of the operator's status that a release is checked against, for a user who has only the rights of
// the service's namespace. The operator writes it into the status of a policy there, on request.
func ownersStatus(ctx context.Context, kube client.Client, service string) (status explain.Status, err error) {
	namespace, name, _ := strings.Cut(service, "/")
	policy, err := policyFor(ctx, kube, namespace, name)
	if err != nil {
		return status, err
	}
	holds, err := requestHolds(ctx, kube, policy)
	if err != nil {
		return status, err
	}
	if holds.More > 0 {
		return status, fmt.Errorf("namespace %s has over %d holds, which a policy's status cannot list: ask someone who may query the operator", namespace, api.MaxListedHolds)
	}
	status.Store.Connected = holds.StoreConnected
	for _, h := range holds.Items {
		status.Holds = append(status.Holds, explain.Hold{
			Service: namespace + "/" + h.Service, Cluster: h.Cluster, Policy: h.Policy, Since: h.Since.UTC(), Cause: h.Cause, Fault: h.Fault, Release: uint32(max(h.Release, 0)),
		})
	}
	for _, u := range holds.Unheld {
		status.Unheld = append(status.Unheld, explain.Unheld{Service: namespace + "/" + u.Service, Cluster: u.Cluster, Fault: u.Fault, Reason: explain.UnheldReason(u.Reason)})
	}
	if err = kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &mcs.ServiceImport{}); err == nil {
		status.Services = []explain.Service{{Service: service}}
	}
	return status, client.IgnoreNotFound(err)
}

// policyFor returns a published policy with spec.failback: one that names the service, or else any of its namespace.
func policyFor(ctx context.Context, kube client.Client, namespace, name string) (*api.RoutingPolicy, error) {
	var list api.RoutingPolicyList
	if err := kube.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("listing the RoutingPolicies: %w", err)
	}
	published := slices.DeleteFunc(list.Items, func(p api.RoutingPolicy) bool { return p.Spec.Failback == nil || p.Status.Failback == nil })
	if len(published) == 0 {
		return nil, fmt.Errorf("this cluster publishes no RoutingPolicy with spec.failback in namespace %s: set --context to the author that has it", namespace)
	}
	for i := range published {
		for _, ref := range published[i].Spec.TargetRefs {
			if ref.Name == name {
				return &published[i], nil
			}
		}
	}
	return &published[0], nil
}

// requestHolds sets api.AnnotationHoldsRequest to a new value until the operator has answered that.
func requestHolds(ctx context.Context, kube client.Client, policy *api.RoutingPolicy) (holds *api.NamespaceHolds, err error) {
	key, request := client.ObjectKeyFromObject(policy), rand.Text()
	annotate := func(ctx context.Context, value string) error {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, api.AnnotationHoldsRequest, value)
		return kube.Patch(ctx, policy, client.RawPatch(client.Merge.Type(), patch))
	}
	err = wait.PollUntilContextTimeout(ctx, pollEvery, answerTimeout, true, func(ctx context.Context) (bool, error) {
		var now api.RoutingPolicy
		switch err := kube.Get(ctx, key, &now); {
		case err != nil:
			return false, err
		case now.Status.Failback != nil && now.Status.Failback.Holds != nil && now.Status.Failback.Holds.Request == request:
			holds = now.Status.Failback.Holds
			return true, nil
		case now.Annotations[api.AnnotationHoldsRequest] == request:
			return false, nil
		}
		return false, annotate(ctx, `"`+request+`"`) // again, if a sync or another request has replaced it
	})
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_ = annotate(cleanup, "null") // one that stays only keeps the list in the status
	if wait.Interrupted(err) {
		return nil, errors.New("no operator has listed the holds in the status of RoutingPolicy " + key.String() + ": see `causewayctl check`")
	}
	return holds, err
}
