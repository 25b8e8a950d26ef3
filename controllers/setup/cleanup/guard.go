package cleanup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/dependents"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
)

// ErrDependents is the error of a Run that has changed nothing, because other members depend on the cluster.
var ErrDependents = errors.New("nothing was changed")

// defaultSettle is ample for an operator to notice a member that has just left.
const defaultSettle = 5 * time.Second

// guard refuses while other members depend on the cluster. With Force it tells the chart's admission policy instead.
func (r run) guard(ctx context.Context) error {
	if r.cfg.Force {
		return r.each(ctx, &api.MeshFederationList{}, func(o client.Object) error { return r.allow(ctx, o) })
	}
	settled, tick := time.Now().Add(r.cfg.Settle), time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		err := r.refusal(ctx)
		if !errors.Is(err, ErrDependents) || time.Now().After(settled) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-tick.C:
		}
	}
}

func (r run) allow(ctx context.Context, f client.Object) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true"}}}`, api.AnnotationAllowUninstall)
	if err := r.client.Patch(ctx, f, client.RawPatch(client.Merge.Type(), patch)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("annotating MeshFederation %s: %w", f.GetName(), err)
	}
	return nil
}

func (r run) refusal(ctx context.Context) error {
	var list api.MeshFederationList
	if err := r.client.List(ctx, &list); ignoreAbsent(err) != nil {
		return fmt.Errorf("reading the MeshFederation: %w", err)
	}
	for i := range list.Items {
		f := &list.Items[i]
		switch why, err := r.dependence(ctx, f); {
		case err != nil:
			return err
		case why != "":
			return fmt.Errorf("%w, because %s. To uninstall all the same, give --force, or run `kubectl annotate meshfederation %s %s=true`",
				ErrDependents, why, f.Name, api.AnnotationAllowUninstall)
		}
	}
	return nil
}

// dependence says why other members or a bound Service depend on the installation; "" if none does. The admission policy
// causeway-uninstall has the same exceptions.
func (r run) dependence(ctx context.Context, f *api.MeshFederation) (string, error) {
	if f.Annotations[api.AnnotationAllowUninstall] == "true" || !f.DeletionTimestamp.IsZero() {
		return "", nil
	}
	// After a rollback the condition is no longer updated, but the count is.
	if why, err := r.boundService(ctx); why != "" || err != nil || f.Status.MemberCount < 2 {
		return why, err
	}
	switch c := meta.FindStatusCondition(f.Status.Conditions, api.ConditionSafeToUninstall); {
	case c == nil || c.Status == metav1.ConditionUnknown:
		return r.lastKnownDependence(ctx, f)
	case c.Status == metav1.ConditionFalse:
		return c.Message, nil
	}
	return "", nil
}

// lastKnownDependence judges by the cluster's objects, for an operator that has not said, or does not know.
func (r run) lastKnownDependence(ctx context.Context, f *api.MeshFederation) (string, error) {
	if condition.Because(f.Status.Conditions, api.ConditionRegistered, api.ReasonRemoved, api.ReasonNameConflict) {
		return "", nil
	}
	cluster := dependents.Cluster{Name: federation.ClusterName(f.Spec.Cluster.Name)}
	for _, m := range f.Status.Members {
		if !m.Self {
			cluster.Others = append(cluster.Others, federation.ClusterName(m.Name))
		}
	}
	if f.Spec.Authority != nil {
		for _, author := range f.Spec.Authority.Authors {
			cluster.Authors = append(cluster.Authors, federation.ClusterName(author))
		}
	}
	cfg, err := builtinstore.ReadConfig(ctx, r.client, r.cfg.Namespace)
	if err != nil {
		return "", err
	}
	status, err := builtinstore.ReadStatus(ctx, r.client, r.cfg.Namespace)
	if err != nil {
		return "", err
	}
	if cluster.Voters = status.VoterNames(); len(cluster.Voters) == 0 && cfg.Role == builtinstore.Founder {
		cluster.Voters = []federation.ClusterName{cluster.Name}
	}
	d, _ := dependents.On(cluster)
	return d.Message, nil
}
