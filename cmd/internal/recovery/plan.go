package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
)

// plan is what a run has to do.
type plan struct {
	Options
	host *site
	// others are moved to the host's store.
	others []*site
	// recovery is the host's. It is zero if the federation was never recovered, and one member only needs a certificate.
	recovery builtinstore.Recovery
	// newest has the values for the new store; nil if that runs already.
	newest *site
	// confirms says that the store works, and only lacks a person's word that nobody has recovered.
	confirms bool
}

func decide(ctx context.Context, sites []*site, o Options) (*plan, error) {
	p := &plan{Options: o, host: sites[0], others: sites[1:], recovery: sites[0].record.Recovery}
	if err := errors.Join(p.checkNames(sites), p.checkNoLaterRecovery(sites)); err != nil {
		return nil, err
	}
	switch interrupted := p.host.unfinished(); {
	case interrupted && p.recovery.Stage == builtinstore.Switched:
		return p, p.checkPromotions()
	case interrupted:
		p.newest = newest(sites)
		return p, nil
	case p.host.reachesStore():
		return p, p.withWorkingStore()
	}
	p.newest = newest(sites)
	absent := slices.DeleteFunc(slices.Clone(p.newest.saved.Members), func(c federation.ClusterName) bool { return slices.Contains(names(sites), c) })
	p.recovery = builtinstore.Recovery{Lost: o.Lost, Host: p.host.name, Hosts: []federation.ClusterName{p.host.name}, Absent: absent, Own: true, Stage: builtinstore.Leaving}
	for _, s := range sites {
		p.recovery.Number = max(p.recovery.Number, s.joined().Or(s.record.Heard).Number+1)
		p.recovery.Hosts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.recovery.Hosts, s.record.Recovery.Hosts))))
	}
	return p, errors.Join(p.checkStoreIsLost(sites), p.checkHost(ctx))
}

// newest returns the site that knows most. Each copy is the store at one revision, and a recovery raises the charter's number.
func newest(sites []*site) *site {
	return slices.MaxFunc(sites, func(a, b *site) int {
		return cmp.Or(cmp.Compare(a.saved.Charter.Sequence, b.saved.Charter.Sequence), cmp.Compare(a.saved.Revision, b.saved.Revision))
	})
}

func (p *plan) checkNames(sites []*site) error {
	var faults []error
	members := newest(sites).saved.Members
	if p.host.reachesStore() {
		members = p.host.saved.Members
	}
	for i, s := range sites {
		switch earlier := slices.Index(names(sites), s.name); {
		case earlier < i:
			faults = append(faults, fmt.Errorf("contexts %s and %s are both cluster %s: give each cluster once", sites[earlier].Context, s.Context, s.name))
		case s.federation.Spec.Federation != p.host.federation.Spec.Federation || !slices.Contains(members, s.name):
			faults = append(faults, fmt.Errorf("context %s is cluster %s of federation %s, which the others do not know as a member: leave it out, and let it join afterwards",
				s.Context, s.name, s.federation.Spec.Federation))
		case slices.Contains(p.Lost, s.name):
			faults = append(faults, fmt.Errorf("%s is given as lost, and as the context %s: leave out one of the two", s.name, s.Context))
		}
	}
	for _, lost := range p.Lost {
		if !slices.Contains(members, lost) {
			faults = append(faults, fmt.Errorf("--lost names %.70q, which is no member: want some of %s", lost, list(members)))
		}
	}
	return errors.Join(faults...)
}

// checkNoLaterRecovery keeps a second person from starting a second store. A host that has not finished may be given up.
func (p *plan) checkNoLaterRecovery(sites []*site) error {
	for _, s := range sites {
		latest := s.joined().Or(s.record.Heard)
		abandoned := slices.ContainsFunc(p.others, func(o *site) bool { return o.name == latest.Host && o.unfinished() })
		if latest.Follows(p.host.joined()) && !slices.Contains(p.Lost, latest.Host) && (!abandoned || p.host.reachesStore()) {
			return fmt.Errorf("the federation was recovered in %s: add this cluster with `causewayctl recover --context %[1]s %s`, or give --lost %[1]s if that is lost too", latest.Host, p.host.Context)
		}
	}
	return nil
}

// withWorkingStore decides what is left to do while the host reaches its store.
func (p *plan) withWorkingStore() error {
	reason, _ := p.host.store()
	repeated := p.recovery.Own && slices.Equal(p.Lost, p.recovery.Lost)
	switch {
	case reason == api.ReasonUnconfirmed && len(p.Lost) > 0 && len(p.others) == 0:
		p.confirms = true
		return nil
	case !repeated && (len(p.Lost) > 0 || len(p.others) == 0):
		return fmt.Errorf("%s reaches the policy store, so there is nothing to recover: use `causewayctl promote` for a lost cluster's databases, and `causewayctl cluster remove` if it is gone for good", p.host.name)
	case p.host.config.Role != builtinstore.Founder:
		return fmt.Errorf("%s does not hold the store's CA: give the --context of the cluster in which `causewayctl init` or the last recovery ran", p.host.name)
	}
	p.others = slices.DeleteFunc(slices.Clone(p.others), func(s *site) bool { return s.follows(p.host) })
	return p.checkPromotions()
}

// checkPromotions refuses a cluster that would bring a promotion along which the federation has never seen.
func (p *plan) checkPromotions() error {
	var faults []error
	inForce := p.host.activeClusters()
	for _, s := range p.others {
		if !slices.Contains(p.recovery.Absent, s.name) {
			continue
		}
		theirs := s.activeClusters()
		for _, service := range slices.SortedFunc(maps.Keys(theirs), federation.ServiceName.Compare) {
			if unseen, ours := theirs[service], inForce[service]; ours.IsSet() && ours.Cluster != unseen.Cluster && ours.Promotion <= unseen.Promotion {
				faults = append(faults, fmt.Errorf("%s knows of promotion %d of %s to %s, which the survivors never saw, and %s has been active since. Find out which has the data. "+
					"Then name it in a RoutingPolicy of %s with `promotion: %d`; `causewayctl policy adopt` moves the policy there",
					s.name, unseen.Promotion, service, unseen.Cluster, ours.Cluster, p.host.name, unseen.Promotion+1))
			}
		}
	}
	return errors.Join(faults...)
}

// checkStoreIsLost makes sure that the old store cannot go on, and that every member is off or will hear of the new one.
func (p *plan) checkStoreIsLost(sites []*site) error {
	var faults []error
	for _, s := range sites {
		if s.reachesStore() {
			faults = append(faults, fmt.Errorf("%s reaches the policy store, so that has its majority: see `causewayctl check --context %s`", s.name, p.host.Context))
		}
	}
	for _, member := range p.recovery.Absent {
		switch hearer, lost := slices.IndexFunc(sites, func(s *site) bool { return s.hears(member) }), slices.Contains(p.Lost, member); {
		case lost && hearer >= 0:
			faults = append(faults, fmt.Errorf("%s still answers, as `causewayctl status --context %s` shows: repair it, switch it off, or give its context as a survivor", member, sites[hearer].Context))
		case lost:
		case hearer < 0:
			faults = append(faults, fmt.Errorf("%s does not answer: add it to --lost if it is off, or else give its context", member))
		case slices.Contains(p.newest.status.VoterNames(), member):
			faults = append(faults, fmt.Errorf("%s runs a member of the old store, which has to end: give its context", member))
		}
	}
	return errors.Join(faults...)
}

func (p *plan) checkHost(ctx context.Context) error {
	values, err := p.host.values.WithDefaults()
	switch {
	case err != nil:
		return err
	case values.Text("gateway.expose.type") == "Outbound":
		return fmt.Errorf("%s only dials out, and the others must reach the store: give another survivor as --context", p.host.name)
	}
	return install.CheckNewStorage(ctx, p.host.Kube, cmp.Or(p.StorageClass, values.Text("store.storageClass")), values.Text("store.size"))
}

// describe says what the plan does, and what may be lost. It returns what the person has to agree to; "" if nothing is left to do.
func (p *plan) describe() (statement string) {
	switch {
	case p.confirms:
		p.Say("%s will take leases from its policy store again, without having heard from %s.", p.host.name, list(p.Lost))
		return fmt.Sprintf("nobody has run this command in %s", list(p.Lost))
	case p.newest != nil:
		p.Say("A new policy store will start in %s, which becomes an author.", p.host.name)
		p.Say("It gets the values that %s has saved: revision %d, known to be current at %s. A later change comes back only if its cluster does.",
			p.newest.name, p.newest.saved.Revision, p.newest.proven.UTC().Format(time.RFC3339))
		p.Say("Every policy, restriction and fence among them stays in force.")
	case len(p.others) == 0 && p.recovery.Stage != builtinstore.Switched:
		return ""
	}
	for _, s := range slices.Concat([]*site{p.host}, p.others) {
		if s != p.host {
			p.Say("%s will get a certificate for the store in %s.", s.name, p.host.name)
		}
		if p.leaves(s) && s.values.Bool("store.enabled") {
			p.Say("The old store's member in %s will be deleted, with its volume.", s.name)
		}
	}
	if p.newest == nil {
		return "you agree"
	}
	p.sayWhatRemains()
	if len(p.recovery.Lost) == 0 {
		return "the old store is lost for good"
	}
	return fmt.Sprintf("%s is switched off, and not only cut off: a database that still runs there would become a second primary", list(p.recovery.Lost))
}

func (p *plan) sayWhatRemains() {
	active := cmp.Or(p.newest, p.host).activeClusters()
	for _, service := range slices.SortedFunc(maps.Keys(active), federation.ServiceName.Compare) {
		if slices.Contains(p.recovery.Lost, active[service].Cluster) {
			p.Say("%s was active in %s, and stays closed until you run: causewayctl promote %[1]s --to CLUSTER --context %[3]s", service, active[service].Cluster, p.host.Context)
		}
	}
	for _, member := range p.recovery.Absent {
		if !slices.Contains(names(p.others), member) {
			p.Say("%s keeps its name, and serves no service that has an active cluster until you run: causewayctl recover --context %s %[1]s", member, p.host.Context)
		}
	}
}

// leaves reports whether a site has yet to give up a lost store.
func (p *plan) leaves(s *site) bool {
	if s == p.host {
		return p.newest != nil
	}
	return p.newest != nil || s.joined() != p.recovery.Recovery || s.record.Recovery.Stage == builtinstore.Leaving
}

// follows reports whether a site has read the host's store, and the recovery in it.
func (s *site) follows(host *site) bool {
	recovery := host.record.Recovery.Recovery
	return s.status.CA == host.status.CA && s.reachesStore() && s.saved.Charter.Recovered.Recovery == recovery
}

func list(clusters []federation.ClusterName) string { return federation.Abridge(clusters, ", ", 20) }
