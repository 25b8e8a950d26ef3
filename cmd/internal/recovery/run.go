package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

const pollEvery = 250 * time.Millisecond

// Options say how to recover.
type Options struct {
	// Lost are the clusters that the person knows to be off.
	Lost []federation.ClusterName
	// StorageClass is that of the new store's volume. Default: the release's, or else the cluster's.
	StorageClass string
	// Yes is the person's agreement. DryRun stops after the description, without an error.
	Yes, DryRun bool
	// Say prints a line of the plan or of the result, and Step one of the progress. Several goroutines may call Step.
	Say, Step func(format string, args ...any)
}

// Run moves the clusters to a store in the first one, which it starts unless that cluster has one that works. It returns
// when all follow that store. ctx bounds the wait.
func Run(ctx context.Context, clusters []Cluster, o Options) error {
	o.Lost = slices.Compact(slices.Sorted(slices.Values(o.Lost)))
	sites, faults := make([]*site, len(clusters)), make([]error, len(clusters))
	for i, c := range clusters {
		if sites[i], faults[i] = inspect(ctx, c); faults[i] != nil {
			faults[i] = fmt.Errorf("context %s: %w", c.Context, faults[i])
		}
	}
	var p *plan
	err := errors.Join(faults...)
	if err == nil {
		p, err = decide(ctx, sites, o)
	}
	if err != nil {
		return fmt.Errorf("nothing has been changed:\n%w", err)
	}
	switch statement := p.describe(); {
	case statement == "":
		o.Say("Nothing is left to do: these clusters follow the policy store in %s.", p.host.name)
		return nil
	case o.DryRun:
		return nil
	case !o.Yes:
		return fmt.Errorf("nothing has been changed: repeat the command with --yes if %s", statement)
	}
	if err := p.carryOut(ctx); err != nil {
		return fmt.Errorf("%w; run the same command again to continue", err)
	}
	return nil
}

func (p *plan) carryOut(ctx context.Context) error {
	if p.confirms {
		if err := builtinstore.ConfirmNoRecovery(ctx, p.host.Kube, namespace); err != nil {
			return err
		}
		return p.host.awaitReady(ctx, func() bool { reason, _ := p.host.store(); return reason != api.ReasonUnconfirmed })
	}
	leaving := slices.DeleteFunc(slices.Clone(p.others), func(s *site) bool { return !p.leaves(s) })
	if err := p.startStore(ctx); err != nil {
		return fmt.Errorf("context %s: %w", p.host.Context, err)
	}
	var moving errgroup.Group
	for _, s := range p.others {
		moving.Go(func() error {
			if err := p.move(ctx, s, slices.Contains(leaving, s)); err != nil {
				return fmt.Errorf("context %s: %w", s.Context, err)
			}
			return nil
		})
	}
	if err := moving.Wait(); err != nil {
		return err
	}
	return p.finish(ctx)
}

// startStore takes the host as far as a pod of the new store. Its operator does the rest.
func (p *plan) startStore(ctx context.Context) error {
	host := p.host
	if p.newest != nil {
		if err := p.leaveOldStore(ctx, host); err != nil {
			return err
		}
		if err := memory.Seed(host.Kube, host.Kube, namespace).Keep(ctx, p.newest.savedCopy, time.Now()); err != nil {
			return err
		}
		if err := p.record(ctx, host, builtinstore.Switched); err != nil {
			return err
		}
	}
	if p.recovery.Stage != builtinstore.Switched {
		return nil
	}
	// A pod that starts without its Secret is tried again at growing intervals.
	if err := await(ctx, "a certificate for the new store from cert-manager and the operator", func(ctx context.Context) (bool, error) {
		return builtinstore.HasMemberCertificate(ctx, host.Kube, namespace)
	}); err != nil {
		return err
	}
	v := host.memberValues(true)
	v.Set("store.storageClass", cmp.Or(p.StorageClass, host.values.Text("store.storageClass")))
	if err := host.Release.Change(ctx, v); err != nil {
		return err
	}
	p.Step("%s: installed the new store; if you keep the values in Git, commit %s", host.name, toCommit(host.memberValues(true)))
	return nil
}

// record writes a site's part in the recovery.
func (p *plan) record(ctx context.Context, s *site, stage builtinstore.Stage) error {
	part := p.recovery
	if part.Own, part.Stage = s == p.host, stage; part.Own {
		p.recovery = part
	}
	return builtinstore.WriteRecovery(ctx, s.Kube, namespace, part)
}

// memberValues give a cluster a member that never founds a store by its values, or take it away.
func (s *site) memberValues(runs bool) release.Values {
	v := release.Values{}
	v.Set("store.enabled", runs)
	v.Set("store.join", runs)
	if s.values.Get("store.members") != nil {
		v.Set("store.members", []any{})
	}
	if s.values.Text("join.tokenSecretName") == "" {
		v.Set("store.recovered", true)
	}
	return v
}

func toCommit(v release.Values) string {
	text, _ := json.Marshal(v) // booleans and an empty list cannot fail
	return string(text)
}

// leaveOldStore ends a cluster's member of the lost store, and deletes its keys for that. The guards stay lifted
// until it has succeeded, because Flux may have to remove the member between two runs.
func (p *plan) leaveOldStore(ctx context.Context, s *site) error {
	if err := p.record(ctx, s, builtinstore.Leaving); err != nil {
		return err
	}
	if err := s.liftGuards(ctx); err != nil {
		return err
	}
	if s.values.Bool("store.enabled") {
		if err := s.Release.Change(ctx, s.memberValues(false)); err != nil {
			return err
		}
		p.Step("%s: removed the old store's member", s.name)
	}
	if err := await(ctx, "the end of the old store's pod and claim", func(ctx context.Context) (bool, error) {
		return builtinstore.Discard(ctx, s.Kube, namespace)
	}); err != nil {
		return err
	}
	return s.allowUninstall(ctx, "null")
}

// liftGuards returns when the chart's admission policies let the old store's member and CA go.
func (s *site) liftGuards(ctx context.Context) error {
	if err := s.allowUninstall(ctx, `"true"`); err != nil {
		return err
	}
	return await(ctx, "the API server to allow the deletion of the old store", func(ctx context.Context) (bool, error) {
		refused := func(o client.Object) bool { return apierrors.IsForbidden(s.Kube.Delete(ctx, o, client.DryRunAll)) }
		return !refused(&corev1.Service{Namespace: namespace, Name: builtinstore.Name}) && !refused(&corev1.Secret{Namespace: namespace, Name: builtinstore.SecretCA}), nil
	})
}

// allowUninstall sets the annotation to a JSON value.
func (s *site) allowUninstall(ctx context.Context, value string) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, api.AnnotationAllowUninstall, value)
	return s.Kube.Patch(ctx, s.federation.DeepCopy(), client.RawPatch(types.MergePatchType, patch))
}

// move gives another cluster a certificate for the host's store.
func (p *plan) move(ctx context.Context, s *site, leaves bool) error {
	if leaves {
		if err := p.leaveOldStore(ctx, s); err != nil {
			return err
		}
		if s.values.Bool("store.enabled") {
			p.Step("%s: if you keep the values in Git, commit %s", s.name, toCommit(s.memberValues(false)))
		}
	}
	key, err := pki.NewKey()
	if err != nil {
		return err
	}
	request, err := pki.NewRequest(key, string(s.name))
	if err != nil {
		return err
	}
	if err := builtinstore.Request(ctx, p.host.Kube, namespace, s.name, request); err != nil {
		return err
	}
	var enrolment *builtinstore.Enrolment
	if err := await(ctx, p.storeStart(), func(ctx context.Context) (_ bool, err error) {
		enrolment, err = builtinstore.Answer(ctx, p.host.Kube, namespace, s.name, request)
		return enrolment != nil, err
	}); err != nil {
		return err
	}
	if err := builtinstore.Keep(ctx, s.Kube, namespace, s.federation, key, *enrolment); err != nil || !leaves {
		return err
	}
	return p.record(ctx, s, builtinstore.Switched)
}

func (p *plan) storeStart() string {
	return fmt.Sprintf("the store in %s: see `kubectl --context %s --namespace %s describe pod %s`, and the operator's log", p.host.name, p.host.Context, namespace, builtinstore.Pod)
}

// finish waits until all follow the store, and know the host as an author.
func (p *plan) finish(ctx context.Context) error {
	all := slices.Concat([]*site{p.host}, p.others)
	for _, s := range all {
		if err := s.awaitReady(ctx, func() bool { return s.follows(p.host) }); err != nil {
			return err
		}
	}
	p.Say("The policy store in %s has these clusters now: %s.", p.host.name, list(names(all)))
	if p.recovery.Stage != builtinstore.Switched {
		return nil
	}
	if err := errors.Join(memory.Seed(p.host.Kube, p.host.Kube, namespace).Forget(ctx), p.record(ctx, p.host, builtinstore.Done)); err != nil {
		return err
	}
	p.newest = nil
	p.sayWhatRemains()
	return nil
}

// awaitReady reads the site until its operator reports what is waited for.
func (s *site) awaitReady(ctx context.Context, ready func() bool) error {
	var failure error // a saved copy cannot be read while it is replaced twice
	if wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		before := *s
		if failure = s.read(ctx); failure != nil {
			*s = before
		}
		return failure == nil && ready(), nil
	}) == nil {
		return nil
	}
	_, message := s.store()
	return fmt.Errorf("%s does not follow the policy store yet (%w): %s", s.name, cmp.Or(failure, ctx.Err()), message)
}

func await(ctx context.Context, what string, done wait.ConditionWithContextFunc) error {
	if err := wait.PollUntilContextCancel(ctx, pollEvery, true, done); err != nil {
		return fmt.Errorf("waiting for %s: %w", what, err)
	}
	return nil
}
