package builtinstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

// maxLearners is how many members the built-in store lets be without a vote: server.Config.BuiltIn.
const maxLearners = 2

// wanted are the clusters that should run members. The founder's values say which, for as long as the charter
// leaves it one and no member is declared. A removed cluster is not wanted, whatever they say.
func (r *round) wanted() []federation.ClusterName {
	want := slices.Clone(r.view.Charter.Voters)
	switch {
	case r.cfg.Recovered && r.cfg.record.Recovery.Follows(r.view.Charter.Recovered.Recovery): // the charter is the old store's
		want = []federation.ClusterName{r.self}
	case r.cfg.Recovered && len(want) > 0:
	case r.cfg.Role == Founder && (len(want) == 0 || slices.Contains(want, r.self) && len(r.view.Charter.Roster.Entries) == 0):
		want = append([]federation.ClusterName{r.self}, r.cfg.Members...)
	case len(want) == 0: // the founder is away with its values, so everything stays as it is
		for _, p := range r.members.Peers {
			if p.Name != "" {
				want = append(want, federation.ClusterName(p.Name))
			}
		}
	}
	return slices.DeleteFunc(want, func(c federation.ClusterName) bool {
		_, removed := r.removed[c]
		return removed
	})
}

// grow takes the next step towards the wanted members, and says what is waited for; nil is nothing.
func (r *round) grow(ctx context.Context, e *enrolments) error {
	if _, read := r.registered[r.self]; !read {
		if len(r.cfg.Members) == 0 {
			return nil
		}
		return fmt.Errorf("the operator of %s has not read the clusters' addresses yet", r.self)
	}
	waiting := r.step(ctx, e)
	if members, err := r.admin.Membership(ctx); err == nil {
		r.members = members
	}
	return waiting
}

func (r *round) step(ctx context.Context, e *enrolments) error {
	all := r.named()
	if err := r.tidy(ctx, all); err != nil {
		return err
	}
	// A new member must be told the names of all others, so one starts before the next is announced.
	if i := slices.IndexFunc(r.members.Peers, func(p admin.Peer) bool { return p.Name == "" }); i >= 0 {
		return fmt.Errorf("the member in %s has not started: it needs the chart values store.enabled and store.join there; see its pod %s", all.Peers[i].Name, Pod)
	}
	learners := slices.DeleteFunc(slices.Clone(all.Peers), func(p admin.Peer) bool { return !p.Learner })
	for _, cluster := range r.wanted() {
		if _, runs := all.Named(string(cluster)); !runs && len(learners) < maxLearners {
			return r.announce(ctx, e, cluster)
		}
	}
	return r.promote(ctx, learners)
}

// tidy removes learners that are not wanted, and keeps each member's URLs those of its cluster's gateways.
func (r *round) tidy(ctx context.Context, all admin.Membership) error {
	for i, p := range all.Peers {
		cluster := federation.ClusterName(p.Name)
		if p.Learner && !slices.Contains(r.wanted(), cluster) {
			if err := r.admin.RemovePeer(ctx, p.ID); err != nil {
				return fmt.Errorf("removing the learner at %v, which store.members does not list: %w", p.URLs, err)
			}
			return fmt.Errorf("the learner at %v is being removed, because store.members does not list it", p.URLs)
		}
		if urls := current(p.URLs, r.gateways(cluster)); !slices.Equal(urls, p.URLs) {
			if err := r.movePeer(ctx, all.Peers, i, urls); err != nil {
				return fmt.Errorf("telling the members the new addresses of %s: %w", cluster, err)
			}
		}
	}
	return nil
}

func (r *round) announce(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	for _, c := range r.wanted() {
		if c != r.self && !slices.Contains(e.clusters(), c) && e.published.Credentials[c].Authority == "" {
			return fmt.Errorf("%s is to vote, but has not joined the federation with a token: join it, or name another cluster", c)
		}
		if len(r.gateways(c)) == 0 {
			return fmt.Errorf("cluster %s has no gateway address, and the other members must reach it: expose its gateways", c)
		}
	}
	if err := r.admin.AddLearner(ctx, r.gateways(cluster)); err != nil {
		return fmt.Errorf("adding the member in %s: %w", cluster, err)
	}
	return fmt.Errorf("the member in %s has been added as a learner, and is starting", cluster)
}

// promote gives the learners their votes once all of them are reached. A store of two voters needs both,
// so it should have them only for a moment.
func (r *round) promote(ctx context.Context, learners []admin.Peer) error {
	for _, p := range learners {
		if err := r.admin.Reach(ctx, p.ID, p.URLs); err != nil {
			return fmt.Errorf("the member in %s is not reached through its gateways, which must accept connections from other clusters: %w", p.Name, err)
		}
	}
	for _, p := range learners {
		if err := r.admin.PromotePeer(ctx, p.ID); err != nil {
			return fmt.Errorf("the member in %s has no vote yet: %w", p.Name, err)
		}
	}
	if len(learners) > 0 && len(r.members.Peers) < len(r.wanted()) {
		return fmt.Errorf("%d of %d members have been added", len(r.members.Peers), len(r.wanted()))
	}
	return nil
}

// expelRemoved works from the engine's removals, which outlive a restore of the store.
func (r *round) expelRemoved(ctx context.Context, e *enrolments) error {
	var errs []error
	for cluster := range r.removed {
		if r.checkName(cluster) != nil {
			continue // no user has this name, or it is this cluster's own
		}
		if err := r.expel(ctx, e, cluster); err != nil {
			errs = append(errs, fmt.Errorf("taking the removed cluster %s out of the policy store: %w", cluster, err))
		}
	}
	return errors.Join(errs...)
}

// expel deletes the user even if the member has to stay for the quorum.
func (r *round) expel(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	stays := r.removeMember(ctx, cluster)
	_, published := e.published.Credentials[cluster]
	if !r.applied.expelled[cluster] || published || slices.Contains(e.clusters(), cluster) {
		if err := r.unenrol(ctx, e, cluster); err != nil {
			return errors.Join(stays, err)
		}
		r.applied.expelled[cluster] = true
	}
	return stays
}

// follow is the round of every cluster but the founder.
func (r *round) follow(ctx context.Context) (time.Duration, error) {
	if name := r.owner.Spec.PolicyStore.TLSSecretRef.Name; name != "" && name != SecretClient {
		return whileFollowing, nil // the cluster has been moved to another store
	}
	if err := r.seek(ctx); err != nil {
		return whileChanging, err
	}
	if err := r.connect(ctx, SecretClient); errors.Is(err, errOtherStore) {
		return whileFollowing, nil
	} else if err != nil {
		return whileChanging, err
	}
	r.learn()
	failure := r.fetch(ctx)
	if failure == nil && r.administers() {
		d, err := r.admin.Directory(ctx, r.federation)
		if failure = err; err == nil && r.onDuty(d) {
			return r.found(ctx)
		}
		r.applied = applied{} // the author on duty may change the users
	}
	if err := r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data()); err != nil {
		return whileChanging, err
	}
	if failure != nil {
		return whileLocal, failure
	}
	own, hosts := r.status.Member(r.self)
	if r.cfg.Role == Joiner && (!hosts || own.Learner) || slices.ContainsFunc(r.status.Members, func(m Member) bool { return m.Learner || m.Region == "" }) {
		return whileChanging, nil
	}
	if slices.Contains(r.authors(), r.self) {
		return whileLocal, nil
	}
	return whileFollowing, nil
}

// fetch takes what the authors have published for this cluster.
func (r *round) fetch(ctx context.Context) error {
	issued, err := r.admin.Credentials(ctx, r.federation, r.self)
	if err != nil || issued.Certificate == "" {
		return err
	}
	pair, err := r.adopt(ctx, issued)
	if err != nil {
		return err
	}
	if err := r.ensureKeyPair(ctx, SecretClient, r.owner, pair); err != nil {
		return err
	}
	if err := r.keepCA(ctx, pair, issued); err != nil {
		return err
	}
	if r.cfg.Role != Joiner || issued.MemberCertificate == "" {
		return nil
	}
	if err := r.ensureKeyPair(ctx, SecretServer, r.owner, keyPair{ca: pair.ca, cert: []byte(issued.MemberCertificate), key: pair.key}); err != nil {
		return err
	}
	if issued.InitialCluster == "" {
		return nil
	}
	return r.writeMember(ctx, issued.InitialCluster)
}

// Keep stores an enrolment, and the key that it was asked for with, in the cluster that was enrolled. Call
// it once: from then on the controller renews the certificate and follows the endpoints. Both objects go
// with owner.
func Keep(ctx context.Context, c client.Client, namespace string, owner *api.MeshFederation, keyPEM []byte, e Enrolment) error {
	o := objects{client: c, namespace: namespace}
	status := Status{CA: fingerprint(e.CA), ServerName: e.ServerName, Endpoints: sorted(e.Endpoints)}
	if err := o.write(ctx, &corev1.ConfigMap{ObjectMeta: o.meta(ConfigMapStatus, owner), Data: status.data()}); err != nil {
		return err
	}
	return o.writeKeyPair(ctx, SecretClient, owner, keyPair{ca: e.CA, cert: e.Certificate, key: keyPEM})
}
