package storegrow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// pollEvery is the pause between two looks at the operators' progress.
const pollEvery = 500 * time.Millisecond

// Cluster is one of the three.
type Cluster struct {
	// Context is its name in the kubeconfig, for messages.
	Context string
	Kube    client.Reader
	Release *release.Client
}

// Options say how to grow.
type Options struct {
	// StorageClasses are those of the new members' volumes, by context. Default: the release's
	// store.storageClass, or else the cluster's default class.
	StorageClasses map[string]string
	// Force allows members that share a region.
	Force bool
	// Author is the first cluster, which changes the charter.
	Author amend.Author
	// Say is told of each step.
	Say func(format string, args ...any)
}

// Run gives the store a member in each of three clusters, of which the first is an author. It waits until all
// vote and administer the store, and their operators know it. ctx bounds the wait.
func Run(ctx context.Context, author Cluster, others [2]Cluster, o Options) error {
	if advice := toCommit(ctx, author, others); advice != "" {
		return errors.New("nothing has been changed. " + advice)
	}
	var sites []*site
	var faults []error
	for _, c := range []Cluster{author, others[0], others[1]} {
		s, err := inspect(ctx, c)
		if err != nil {
			faults = append(faults, fmt.Errorf("context %s: %w", c.Context, err))
		}
		sites = append(sites, s)
	}
	var now explain.Authority
	if len(faults) == 0 {
		var err error
		now, err = o.Author.Ready(ctx, "")
		faults = append(check(ctx, sites, o), err)
		if len(now.Authors) == 0 && err == nil && sites[0].config.Role != builtinstore.Founder {
			faults = append(faults, errors.New("the federation has no list of authors, so only the founder administers the store: give its --context"))
		}
	}
	if errors.Join(faults...) == nil {
		faults = checkOwners(sites, now, o)
	}
	if err := errors.Join(faults...); err != nil {
		return fmt.Errorf("nothing has been changed:\n%w", err)
	}
	if err := configure(ctx, sites, now, o); err != nil {
		return fmt.Errorf("%w; run the same command again to continue", err)
	}
	if err := await(ctx, sites, len(now.Authors) > 0, o); err != nil {
		return err
	}
	return recordReference(ctx, sites, o)
}

// configure names the members last, so that no learner is announced that could not start.
func configure(ctx context.Context, sites []*site, now explain.Authority, o Options) error {
	var names []federation.ClusterName
	for _, s := range sites {
		names = append(names, s.name)
		v := s.memberValues(o)
		if len(v) == 0 {
			continue
		}
		o.Say("%s: installing a member of the store", s.name)
		if err := s.Release.Change(ctx, v); err != nil {
			return fmt.Errorf("context %s: %w", s.Context, err)
		}
	}
	lacks := func(list []string) bool {
		return slices.ContainsFunc(names, func(c federation.ClusterName) bool { return !slices.Contains(list, string(c)) })
	}
	if len(now.Authors) > 0 && (lacks(now.Charter.Authors) || lacks(now.Charter.Voters)) {
		o.Say("making %s, %s and %s authors", names[0], names[1], names[2])
		if _, err := o.Author.Amend(ctx, federation.Amendment{AddAuthors: names, Voters: names}); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(sites, func(s *site) bool { return s.config.Role == builtinstore.Founder }); i >= 0 {
		return configureFounder(ctx, sites[i], sites, o)
	}
	return nil
}

// memberValues install a member; they are empty if the site has one.
func (s *site) memberValues(o Options) release.Values {
	v := release.Values{}
	if s.config.Declared || s.config.Role == builtinstore.Founder || s.config.Role == builtinstore.Joiner && s.values.Bool("store.join") {
		return v
	}
	v.Set("store.enabled", true)
	v.Set("store.join", true)
	v.Set("store.storageClass", s.storageClass(o))
	return v
}

// founderValues make the founder's values, which win over the charter, say the same.
func (s *site) founderValues(sites []*site) release.Values {
	v := release.Values{}
	if s.config.Declared || s.config.Recovered {
		return v
	}
	others := s.others(sites)
	if !slices.Equal(slices.Sorted(slices.Values(s.config.Members)), slices.Sorted(slices.Values(others))) || s.values.Get("store.members") == nil {
		v.Set("store.members", []any{string(others[0]), string(others[1])})
	}
	if fixed := s.fixedAuthors(); len(fixed) > 1 && slices.Contains(fixed, any(string(s.name))) {
		v.Set("authority.authors", []any{string(s.name)})
	}
	return v
}

func (s *site) others(sites []*site) (names []federation.ClusterName) {
	for _, other := range sites {
		if other != s {
			names = append(names, other.name)
		}
	}
	return names
}

func (s *site) fixedAuthors() []any {
	names, _ := s.values.Get("authority.authors").([]any)
	return names
}

func configureFounder(ctx context.Context, founder *site, sites []*site, o Options) error {
	v := founder.founderValues(sites)
	if others := founder.others(sites); v.Get("store.members") != nil {
		o.Say("%s: setting store.members to %s and %s", founder.name, others[0], others[1])
	}
	if v.Get("authority.authors") != nil {
		o.Say("%s: leaving only its own name in authority.authors, so that it follows the charter, which has the others", founder.name)
	}
	if len(v) == 0 {
		return nil
	}
	if err := founder.Release.Change(ctx, v); err != nil {
		return fmt.Errorf("context %s: %w", founder.Context, err)
	}
	return nil
}

func await(ctx context.Context, sites []*site, authors bool, o Options) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for last := ""; ; {
		waiting := progress(ctx, sites, authors)
		if waiting == "" {
			result := fmt.Sprintf("the store has voting members in %s, %s and %s", sites[0].name, sites[1].name, sites[2].name)
			if authors {
				result += ", and all three are authors"
			}
			o.Say("%s", result)
			return nil
		}
		if waiting != last && ctx.Err() == nil {
			last = waiting
			o.Say("waiting: %s", waiting)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("the store has not grown yet (%w): %s. The operators keep trying; run the same command again to follow them", ctx.Err(), last)
		}
	}
}

// progress says what is waited for; empty is nothing.
func progress(ctx context.Context, sites []*site, authors bool) (waiting string) {
	for _, s := range sites {
		status, err := builtinstore.ReadStatus(ctx, s.Kube, release.Namespace)
		switch {
		case err != nil:
			return fmt.Sprintf("context %s: %v", s.Context, err)
		case !allVote(status, sites) && status.Waiting != "": // it is the author on duty
			return strings.Join(append([]string{status.Waiting}, podTroubles(ctx, sites)...), "; ")
		case !allVote(status, sites):
			waiting = cmp.Or(waiting, fmt.Sprintf("the operator of %s does not know three voting members yet", s.name))
		case authors && !status.Admin && s.config.Role != builtinstore.Founder:
			waiting = cmp.Or(waiting, fmt.Sprintf("%s has no CA for the store yet; `causewayctl authors` shows whether all members have it as an author", s.name))
		}
	}
	return waiting
}

func allVote(status builtinstore.Status, sites []*site) bool {
	return !slices.ContainsFunc(sites, func(s *site) bool {
		m, runs := status.Member(s.name)
		return !runs || m.Learner
	})
}

// podTroubles are the reasons for which new members' pods cannot be scheduled, or keep ending.
func podTroubles(ctx context.Context, sites []*site) (out []string) {
	for _, s := range sites {
		var pod corev1.Pod
		if s.Kube.Get(ctx, client.ObjectKey{Namespace: release.Namespace, Name: builtinstore.Pod}, &pod) != nil {
			continue
		}
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
				out = append(out, fmt.Sprintf("the pod in %s is not scheduled: %s", s.name, c.Message))
			}
		}
		for _, c := range pod.Status.ContainerStatuses {
			if c.RestartCount > 0 && !c.Ready {
				out = append(out, fmt.Sprintf("the pod in %s keeps ending: see kubectl --context %s -n %s logs %s", s.name, s.Context, release.Namespace, builtinstore.Pod))
			}
		}
	}
	return out
}
