package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

const (
	namespace = release.Namespace
	// firstRelease is the first whose operators take part in a recovery.
	firstRelease = "0.11.0"
)

// Cluster is a survivor, or a cluster that has come back.
type Cluster struct {
	// Context is its name in the kubeconfig.
	Context string
	Kube    client.Client
	Release *release.Client
}

// site is a Cluster as it was last read.
type site struct {
	Cluster
	name       federation.ClusterName
	values     release.Values
	federation *api.MeshFederation
	config     builtinstore.Config
	status     builtinstore.Status
	record     builtinstore.RecoveryRecord
	// saved describes savedCopy, which was current at proven.
	saved     policystore.SavedCopy
	savedCopy []byte
	proven    time.Time
}

func inspect(ctx context.Context, c Cluster) (*site, error) {
	installed, err := c.Release.Current(ctx)
	if errors.Is(err, release.ErrNotInstalled) {
		return nil, fmt.Errorf("%w, and this command changes a release's values: see docs/reference/policy-store.md#repair-it", err)
	}
	if err != nil {
		return nil, err
	}
	s := &site{Cluster: c, values: installed.Values}
	switch err := s.read(ctx); {
	case err != nil:
		return nil, err
	case s.status.CA == "":
		return nil, errors.New("this cluster does not use a built-in policy store: restore your own, see docs/reference/policy-store.md#restore-a-snapshot")
	case len(s.federation.Spec.Members) > 0:
		return nil, errors.New("the federation's members are declared, and the declarations would undo a recovery: see docs/reference/policy-store.md#repair-it")
	case upgrade.Older(installed.Version, firstRelease):
		return nil, fmt.Errorf("it runs %s, whose operators cannot recover: run `causewayctl upgrade --context %s` first", installed.Version, c.Context)
	case s.savedCopy == nil:
		return nil, errors.New("its operator has saved no copy of the policy store, so it has never been a member: leave this context out")
	}
	return s, nil
}

// read takes what the operator keeps up to date.
func (s *site) read(ctx context.Context) (err error) {
	if s.federation, err = removal.InForce(ctx, s.Kube); err != nil {
		return err
	}
	s.name = federation.ClusterName(s.federation.Spec.Cluster.Name)
	if s.config, err = builtinstore.ReadConfig(ctx, s.Kube, namespace); err != nil {
		return err
	}
	if s.status, err = builtinstore.ReadStatus(ctx, s.Kube, namespace); err != nil {
		return err
	}
	if s.record, err = builtinstore.ReadRecovery(ctx, s.Kube, namespace); err != nil {
		return err
	}
	if s.savedCopy, s.proven, err = memory.New(s.Kube, namespace).Recall(ctx); err != nil || s.savedCopy == nil {
		return err
	}
	s.saved, err = policystore.ReadSavedCopy(s.savedCopy)
	return err
}

// store returns the reason and the message of the condition PolicyStoreReady.
func (s *site) store() (reason, message string) {
	if c := meta.FindStatusCondition(s.federation.Status.Conditions, api.ConditionPolicyStoreReady); c != nil {
		return c.Reason, c.Message
	}
	return "", "no operator has reported yet"
}

func (s *site) reachesStore() bool {
	reason, _ := s.store()
	return reason == api.ReasonConnected || reason == api.ReasonNoSpace || reason == api.ReasonUnconfirmed
}

// joined is the latest recovery that the cluster is part of, or is becoming part of.
func (s *site) joined() federation.Recovery {
	return s.record.Recovery.Or(s.saved.Charter.Recovered.Recovery)
}

// unfinished reports whether the cluster is the host of a recovery that was interrupted. If its store has worked and is
// lost again, that takes a new recovery.
func (s *site) unfinished() bool {
	own := s.record.Recovery
	return own.Own && own.Stage != builtinstore.Done && (s.reachesStore() || own.Follows(s.saved.Charter.Recovered.Recovery))
}

// hears reports whether the cluster, or one that it reaches, has a sign of life from a member.
func (s *site) hears(member federation.ClusterName) bool {
	return !slices.Contains(s.status.Silent, member) && slices.Contains(s.saved.Members, member)
}

// activeClusters returns the promotion in force for each service that has one.
func (s *site) activeClusters() map[federation.ServiceName]federation.Active {
	out := map[federation.ServiceName]federation.Active{}
	for i := range s.saved.Policies {
		p := &s.saved.Policies[i]
		for _, service := range p.Targets {
			if was, has := out[service]; p.Active.IsSet() && (!has || p.Active.Supersedes(was)) {
				out[service] = p.Active
			}
		}
	}
	return out
}

func names(sites []*site) (out []federation.ClusterName) {
	for _, s := range sites {
		out = append(out, s.name)
	}
	return out
}
