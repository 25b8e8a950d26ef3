package charter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Declarations translates spec.members.
func Declarations(f *api.MeshFederation) []federation.Declaration {
	out := make([]federation.Declaration, len(f.Spec.Members))
	for i, m := range f.Spec.Members {
		out[i] = federation.Declaration{
			Cluster: federation.ClusterName(m.Name), Revision: max(m.Revision, 1), Author: m.Author, Voter: m.Voter,
			Location:   federation.Location{Region: federation.Region(m.Region), Jurisdiction: federation.Jurisdiction(m.Jurisdiction)},
			SecretHash: m.SecretHash, Replace: m.Replace, Removed: m.Removed,
		}
	}
	return out
}

// Members returns the condition MembersAccepted as of the last round; nil before the first.
func (c *Controller) Members() *metav1.Condition { return c.members.Load() }

// declare has an author put the new entries of spec.members in force, and judges them all.
func (c *Controller) declare(ctx context.Context, f *api.MeshFederation) (err error) {
	view, all := c.engine.View(), Declarations(f)
	var refused map[federation.ClusterName]error
	if !view.NoAuthor && view.NameConflict == "" && len(all)+len(view.Charter.Roster.Entries) > 0 {
		refused, err = c.publish(ctx, view, all)
	}
	result := judge(view, all, refused)
	if errors.Is(err, engine.ErrMayNotAmend) {
		result = metav1.Condition{Status: metav1.ConditionFalse, Reason: api.ReasonInvalid, Message: err.Error()}
	}
	result.ObservedGeneration = f.Generation
	c.members.Store(&result)
	return err
}

func (c *Controller) publish(ctx context.Context, view *reconcile.View, all []federation.Declaration) (map[federation.ClusterName]error, error) {
	manifest, err := c.store.Manifest(ctx)
	if err != nil {
		return nil, err
	}
	manifest.Members = all
	refused, err := c.engine.CheckManifest(manifest)
	if err != nil {
		return nil, err
	}
	for _, d := range all {
		if _, removed := view.Removed[d.Cluster]; !removed && refused[d.Cluster] == nil && view.Charter.Roster.State(d) == federation.DeclarationNew {
			refused[d.Cluster] = c.takeAway(ctx, view, d, manifest.Voters)
		}
	}
	manifest.Members = slices.DeleteFunc(slices.Clone(all), func(d federation.Declaration) bool { return refused[d.Cluster] != nil })
	more, err := c.engine.Declare(ctx, manifest)
	maps.Copy(refused, more)
	return refused, err
}

// takeAway removes the cluster, or its member of the store, if a new declaration says so. The charter alone does neither.
func (c *Controller) takeAway(ctx context.Context, view *reconcile.View, d federation.Declaration, voters []federation.ClusterName) error {
	if !d.Removed && (d.Voter || d.Revision == 1 || !slices.Contains(voters, d.Cluster)) {
		return nil
	}
	if d.Cluster == view.Self {
		return errors.New("a cluster cannot remove itself or give up its vote: apply this entry in another author")
	}
	switch why, err := c.store.RemovalObstacle(ctx, c.engine.Removal(d.Cluster)); {
	case err != nil:
		return err
	case why != "":
		return errors.New(why)
	case d.Removed:
		return c.engine.RemoveCluster(ctx, d.Cluster, fmt.Sprintf("revision %d in spec.members", d.Revision), engine.Drop{})
	}
	return c.store.RemoveVoter(ctx, d.Cluster)
}
