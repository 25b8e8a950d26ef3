package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func undrainCommand(f *flags) *cobra.Command {
	var p place
	var namespace string
	var ignoreNotFound bool
	cmd := &cobra.Command{
		Use:   "undrain region|cluster|zone|service NAME",
		Short: "End a drain, so that traffic returns",
		Long: `End a drain. Traffic returns to a region or a cluster gradually. Name the region,
cluster, zone or service exactly as you did for "causewayctl drain". Set --context to any
author (a cluster that may change the federation). The command also ends drains that
other authors created, even if those authors are down. "causewayctl policy list" shows
them all. The command waits until the drain is withdrawn from the federation, and exits
with 1 if that times out. It does not remove a scheduled drain that has not begun: delete
that Drain with kubectl.`,
		Example: "  causewayctl undrain region us-east\n  causewayctl undrain service shop/checkout --region us-east",
		Args:    placeArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.readPlace(&p, args, namespace); err != nil {
				return err
			}
			return undrain(cmd.Context(), f, p, ignoreNotFound)
		},
	}
	p.flags(cmd)
	namespaceFlag(cmd, &namespace)
	cmd.Flags().BoolVar(&ignoreNotFound, "ignore-not-found", false, "exit with 0 if there is no such drain")
	return cmd
}

func undrain(ctx context.Context, f *flags, p place, ignoreNotFound bool) error {
	kube, err := f.kube()
	if err != nil {
		return err
	}
	var list api.DrainList
	if err := kube.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) { // drains outlive their CRD
		return fmt.Errorf("reading the drains: %w", err)
	}
	var deleted []*api.Drain
	held := 0
	user, _ := userName(ctx, kube) // the audit record may lack it, but the drain must end
	for i := range list.Items {
		d := &list.Items[i]
		if d.Status.EndedAt != nil || p.of(d) != p {
			continue
		}
		if from := d.Spec.From; from != nil && time.Now().Before(from.Time) && !meta.IsStatusConditionTrue(d.Status.Conditions, api.ConditionActive) {
			warn("the window %s begins at %s, and stays: `kubectl delete drain %[1]s` cancels it", d.Name, from.UTC().Format(time.RFC3339))
			continue
		}
		unsigned := d.DeepCopy()
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, api.AnnotationEndedBy, user)
		if err := kube.Patch(ctx, d, client.MergeFrom(unsigned)); client.IgnoreNotFound(err) != nil {
			warn("the audit record of %s will not name you: %v", d.Name, err)
		}
		if err := client.IgnoreNotFound(kube.Delete(ctx, d)); err != nil {
			return fmt.Errorf("ending drain %s: %w", d.Name, err)
		}
		if d.Spec.By == "manifest" || strings.HasPrefix(d.Spec.By, "manifest:") {
			warn("the next sync of its manifest starts the Drain %s again: delete it from Git too", d.Name)
		}
		deleted = append(deleted, d)
		if refusedFor(d) == "" {
			held++
		}
	}
	ended, err := takenBack(ctx, f, kube, deleted)
	foreign, failure := undrainOthers(ctx, f, p, user, list.Items, held == 0)
	if ended, err = append(ended, foreign...), errors.Join(err, failure); err == nil && held+len(foreign) == 0 && !ignoreNotFound {
		err = errors.New("the federation has no active drain of exactly this target: list the drains with `causewayctl policy list`")
	}
	if err != nil && len(ended) == 0 {
		return err
	}
	return errors.Join(f.print(map[string][]string{"ended": ended}, func(io.Writer) {}), err)
}

// undrainOthers ends the drains of a place that have none of this cluster's objects, and returns their names. Unless needed
// is set, an operator that cannot be asked is no error: the objects need only the API server.
func undrainOthers(ctx context.Context, f *flags, p place, user string, objects []api.Drain, needed bool) (ended []string, err error) {
	err = asAuthor(ctx, f, amendTimeout, func(ctx context.Context, a amend.Author) error {
		now, err := a.Ask(ctx, "")
		if err != nil && needed {
			return fmt.Errorf("this cluster has no active drain of exactly this target, and those of other authors cannot be read (%w): "+
				"set --context to the cluster that created the drain, or to another author", err)
		}
		var change federation.Amendment
		var names []string
		for _, v := range withoutObject(now, p, objects) {
			revocation := v.Revocation()
			revocation.Account = user
			change.Revoke, names = append(change.Revoke, revocation), append(names, v.Name)
		}
		if len(names) == 0 {
			return nil
		}
		if _, err := a.Amend(ctx, change); err != nil {
			return fmt.Errorf("the drain of %s holds on: %w", change.Revoke[0].Origin, err)
		}
		for _, r := range change.Revoke {
			a.Say("drain/%s of %s has ended: traffic returns", r.Name, r.Origin)
		}
		ended = names
		return nil
	})
	return ended, err
}

// withoutObject returns the drains of a place that are another author's, or have outlived their CRD.
func withoutObject(now explain.Authority, p place, objects []api.Drain) []explain.AuthoredValue {
	return slices.DeleteFunc(slices.Clone(now.Values), func(v explain.AuthoredValue) bool {
		hasObject := now.Owns(v) && slices.ContainsFunc(objects, func(d api.Drain) bool { return d.Name == v.Name })
		return v.Drain == nil || hasObject || (place{region: v.Drain.Region, cluster: v.Drain.Cluster, zone: v.Drain.Zone, service: v.Drain.Service}) != p
	})
}

// takenBack waits until the operator has let go of deleted drains, and returns those that held:
// until then every member drains on.
func takenBack(ctx context.Context, f *flags, kube client.Client, deleted []*api.Drain) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	ended := []string{}
	var errs []error
	for _, d := range deleted {
		refused := refusedFor(d)
		if err := gone(ctx, kube, d); err != nil {
			errs = append(errs, err)
			continue
		}
		text := fmt.Sprintf("drain/%s by %s has ended: traffic returns", d.Name, d.Spec.By)
		if refused != "" {
			text = fmt.Sprintf("drain/%s by %s was not active (%s): its object is deleted", d.Name, d.Spec.By, refused)
		} else {
			ended = append(ended, d.Name)
		}
		if f.output == "table" { // at once: the next one may fail
			say(f.out, "%s", text)
		}
	}
	return ended, errors.Join(errs...)
}

// gone waits until a deleted drain is. It ends when the operator says that it cannot be.
func gone(ctx context.Context, kube client.Client, d *api.Drain) error {
	var active *metav1.Condition
	err := wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		if err := kube.Get(ctx, client.ObjectKeyFromObject(d), d); err != nil {
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		}
		active = meta.FindStatusCondition(d.Status.Conditions, api.ConditionActive)
		if active != nil && active.Reason == api.ReasonNotWithdrawn {
			return false, errors.New(active.Message)
		}
		return false, nil
	})
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("drain %s is deleted, but stays active until an operator withdraws it: check with causewayctl status that the operator runs and reaches the policy store", d.Name)
	}
	return fmt.Errorf("drain %s: %w", d.Name, err)
}

// refusedFor is why the operator does not let a drain hold; "" is that it does, or may.
func refusedFor(d *api.Drain) string {
	active := meta.FindStatusCondition(d.Status.Conditions, api.ConditionActive)
	if active == nil || active.Status != metav1.ConditionFalse || active.Reason == api.ReasonStoreUnreachable {
		return ""
	}
	return active.Reason
}

// of is the place that a drain speaks of.
func (place) of(d *api.Drain) place {
	out := place{region: string(d.Spec.Region), cluster: string(d.Spec.Cluster)}
	if z := d.Spec.Zone; z != nil {
		out.zone, out.cluster = z.Name, string(z.Cluster)
	}
	if s := d.Spec.Service; s != nil {
		out.service = s.Namespace + "/" + s.Name
	}
	return out
}
