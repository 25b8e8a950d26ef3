package engine

import (
	"context"
	"errors"
	goflag "flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var signerCases = goflag.Int("signer-cases", 2, "number of generated cases in TestSignedValuesStayInForce")

// Every kind of signed value stays in force through its signer's rotation, dismissal and removal, also in a member that
// starts empty. Only drains and drills end with an authorship, and exports with a membership. What a dismissed or removed
// cluster writes afterwards does not count.
func TestSignedValuesStayInForce(t *testing.T) {
	for seed := range *signerCases {
		t.Run(fmt.Sprint(seed), rapid.Custom(drawSignerCase).Example(seed).play)
	}
}

func TestRecordsOutliveARemovedCoordinator(t *testing.T) {
	signerCase{"b", []signerAct{{removal, "b", "a"}, {warmRestart, "a", ""}, {emptyRestart, "c", ""}}}.play(t)
}

func TestAnEmptyMemberFollowsTheSuccessorsOfADismissedAuthorThatRotates(t *testing.T) {
	signerCase{"c", []signerAct{{dismissal, "a", "b"}, {newRoot, "a", ""}, {newLeaf, "a", ""}, {removal, "a", "c"}}}.play(t)
}

func TestARemovalOutlivesItsAuthor(t *testing.T) {
	signerCase{"a", []signerAct{{removal, "a", "c"}, {removal, "c", "b"}}}.play(t)
}

func TestASavedCopyKeepsRecordsThatARemovalDoesNotList(t *testing.T) {
	f := newSignedFleet(t, "b")
	author, stop := f.unrestricted(f.clusters[founder], nil) // it trusts no record, so it lists none, as stored removals may
	defer stop()
	f.retry("removing", func(ctx context.Context) error {
		return f.clusters[founder].asAuthor(func(v authorView) error {
			return errors.Join(v.inherit(ctx, "b"), author.PutRemoval(ctx, federation.Removal{Cluster: "b"}))
		})
	})
	f.clusters["b"].role.Author, f.clusters["b"].removed = false, true
	f.check()
	f.play(signerAct{kind: warmRestart, of: reader})
}

func TestACoordinatorThatHasNotReadItsRemovalReplacesNoRecord(t *testing.T) {
	f := newSignedFleet(t, "b")
	var reading sync.Mutex
	lagging, stop := f.unrestricted(f.clusters["b"], func(policystore.State) { reading.Lock(); defer reading.Unlock() })
	defer stop()
	reading.Lock()
	defer reading.Unlock()
	f.play(signerAct{removal, "b", founder})
	f.coordinate(lagging, func(ctx context.Context, l policystore.Leadership) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if run := lagging.State().DrillRuns[string(founder)]; l.PutDrillRun(ctx, run, run.Revision) == nil {
			t.Error("the record was replaced")
		}
		return nil
	})
	f.restart(f.clusters[reader], &savedCopy{})
}

// signers begin as authors.
var signers = []federation.ClusterName{founder, "b", "c"}

type signerActKind string

const (
	newLeaf   signerActKind = "new leaf"
	newRoot   signerActKind = "new root"
	dismissal signerActKind = "dismissal"
	removal   signerActKind = "removal"
	// A warm restart has a saved copy. After an empty one, the cluster may also coordinate.
	warmRestart  signerActKind = "warm restart"
	emptyRestart signerActKind = "empty restart"
)

type signerAct struct {
	kind   signerActKind
	of, by federation.ClusterName
}

type signerCase struct {
	coordinator federation.ClusterName
	acts        []signerAct
}

func drawSignerCase(t *rapid.T) signerCase {
	without := func(all []federation.ClusterName, one federation.ClusterName) []federation.ClusterName {
		return slices.DeleteFunc(slices.Clone(all), func(c federation.ClusterName) bool { return c == one })
	}
	out, members, authors := signerCase{coordinator: rapid.SampledFrom(signers).Draw(t, "coordinator")}, signers, signers
	kinds := []signerActKind{dismissal, newRoot, removal, newLeaf, warmRestart, removal, dismissal, emptyRestart}
	for _, kind := range rapid.Permutation(kinds).Draw(t, "acts") {
		act := signerAct{kind: kind, of: rapid.SampledFrom(members).Draw(t, "of")}
		if kind == dismissal || kind == removal {
			if len(without(authors, act.of)) == 0 {
				continue
			}
			authors = without(authors, act.of)
			act.by = rapid.SampledFrom(authors).Draw(t, "by")
		}
		if kind == removal {
			members = without(members, act.of)
		}
		out.acts = append(out.acts, act)
	}
	return out
}

// newSignedFleet has three authors, each with a value of every kind.
func newSignedFleet(t *testing.T, coordinator federation.ClusterName) *fleet {
	t.Parallel()
	t.Logf("%s coordinates", coordinator)
	f := newFleet(t, coordinator, append(slices.Clone(signers), reader)...)
	f.retry("adding authors", func(ctx context.Context) error {
		return f.clusters[founder].Amend(ctx, federation.Amendment{AddAuthors: signers})
	})
	for _, name := range signers {
		f.clusters[name].role.Author = true
		f.must(f.admin.AddCluster(t.Context(), f.clusters[name].role))
		f.publish(f.clusters[name])
	}
	for _, name := range signers {
		f.record(f.clusters[coordinator].store.snapshot().client, name)
	}
	f.check()
	return f
}

func (s signerCase) play(t *testing.T) {
	f := newSignedFleet(t, s.coordinator)
	for _, act := range s.acts {
		t.Logf("%+v", act)
		f.play(act)
		f.check()
		f.restart(f.clusters[reader], &savedCopy{})
	}
}

func signedPolicy(origin federation.ClusterName, name string) federation.Policy {
	p := federation.Policy{ID: federation.PolicyID{Origin: origin, Namespace: string(origin), Name: name}, Observed: 1}
	p.Generation, p.Targets = 1, []federation.ServiceName{{Namespace: string(origin), Name: name}}
	p.Residency.AllowedJurisdictions = []federation.Jurisdiction{"US"}
	return p
}

// rolloutEnds are by the name of a policy whose second generation has a plan that takes an hour.
var rolloutEnds = map[string]federation.RolloutPhase{"completed": federation.RolloutCompleted, "undone": federation.RolloutRolledBack}

// publish signs one value of each kind that an author has.
func (f *fleet) publish(c *fleetCluster) {
	self := c.role.Name
	for name := range rolloutEnds {
		p := signedPolicy(self, name)
		set := func(ctx context.Context) error { _, err := c.SetPolicy(ctx, p); return err }
		f.retry("the first generation", set)
		p.Generation, p.Observed, p.Regions = 2, 2, []federation.Region{"us"}
		p.Rollout = &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{reader}}}, Bake: time.Hour}
		f.retry("the second generation", set)
	}
	f.retry("publishing", func(ctx context.Context) error {
		_, exported := c.SetExport(ctx, federation.Export{Cluster: self, Service: checkout})
		_, drained := c.SetDrain(ctx, federation.Drain{ID: federation.PolicyID{Origin: self, Name: "repair"}, Cluster: self}, 0)
		spec := federation.DrillSpec{Target: federation.DrillTarget{Cluster: reader}, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: time.Minute, DryRun: true}
		return errors.Join(exported, drained, c.SetExportRules(ctx, []federation.ExportRule{{Namespace: string(self), Clusters: signers}}),
			c.SetDrill(ctx, federation.Drill{Origin: self, Name: string(self), Run: "1", DrillSpec: spec}))
	})
}

// record ends an author's rollouts and its drill in a way that no later coordinator would arrive at.
func (f *fleet) record(coordinator *policystore.Store, author federation.ClusterName) {
	f.coordinate(coordinator, func(ctx context.Context, l policystore.Leadership) error {
		state := coordinator.State()
		run, ran := state.DrillRuns[string(author)]
		if !ran || run.Phase.Active() {
			return errors.New("the drill has not ended")
		}
		for _, p := range state.Policies {
			if p.ID.Origin != author {
				continue
			}
			r := federation.Rollout{Policy: p.ID, Order: p.Order, From: 1, To: 2, Phase: rolloutEnds[p.ID.Name]}
			if _, err := l.PutRollout(ctx, r, state.Rollouts[p.ID].Revision, p.Revision); err != nil {
				return err
			}
		}
		run.Message = "recorded"
		return l.PutDrillRun(ctx, run, run.Revision)
	})
}

func (f *fleet) play(act signerAct) {
	c, by := f.clusters[act.of], f.clusters[act.by]
	switch act.kind {
	case newLeaf:
		f.rotate(c, c.ca)
	case newRoot:
		f.rotate(c, identitytest.NewCA(f.t, c.ca.Domain()))
	case dismissal:
		f.retry("dismissing", func(ctx context.Context) error {
			return by.Amend(ctx, federation.Amendment{RemoveAuthors: []federation.ClusterName{act.of}})
		})
		c.role.Author = false
		f.must(f.admin.AddCluster(f.t.Context(), c.role))
		f.writeLate(c)
	case removal:
		f.retry("removing", func(ctx context.Context) error { return by.RemoveCluster(ctx, act.of, "", Drop{}) })
		c.role.Author, c.removed = false, true
		f.check()
		c.stop()
		f.must(f.admin.RemoveCluster(f.t.Context(), fleetName, act.of))
		f.writeLate(c)
	case warmRestart:
		revision := c.View().Revision
		f.retry("saving", func(ctx context.Context) error {
			data, _, _ := c.saved.Recall(ctx)
			if saved, err := policystore.ReadSavedCopy(data); err != nil || saved.Revision < revision {
				return errors.Join(err, errors.New("the copy is behind"))
			}
			return nil
		})
		f.restart(c, c.saved)
	case emptyRestart:
		c.role.Coordinator = true
		f.must(f.admin.AddCluster(f.t.Context(), c.role))
		f.restart(c, &savedCopy{})
	}
}

// restart checks the first read of the new leader: nothing may lapse even for a moment.
func (f *fleet) restart(c *fleetCluster, saved *savedCopy) {
	c.stop()
	c.saved = saved
	f.start(c)
	polltest.Await(f.t, "the first read", func() bool { return c.View().StoreSynced })
	if diff := cmp.Diff(f.wanted(), f.inForce(c.View())); diff != "" {
		f.t.Fatalf("after a restart: InForce: in %s (-want +got):\n%s", c.role.Name, diff)
	}
}

// rotate gives a cluster a new key under ca, in the steps of `causewayctl trust rotate`.
func (f *fleet) rotate(c *fleetCluster, ca *identitytest.CA) {
	announce := func(bundle ...[]byte) {
		c.bundle = slices.Concat(bundle...)
		for _, member := range f.clusters {
			f.configure(member)
		}
	}
	old := identity.KeyOf(rotation.Certificates(c.settings.CertPEM)[0])
	announce(c.bundle, ca.Bundle(), identity.Mark(c.role.Name, old, identity.KeyRetiring))
	c.ca = ca
	c.settings.CertPEM, c.settings.KeyPEM = ca.Issue(c.id())
	f.configure(c)
	f.retry("signing again", func(ctx context.Context) error {
		left, err := c.RenewRetiring(ctx)
		if len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return err
	})
	announce(ca.Bundle(), identity.Mark(c.role.Name, old, identity.KeyRetired))
}

// writeLate has a former author write as if the store still let it.
func (f *fleet) writeLate(c *fleetCluster) {
	late, stop := f.unrestricted(c, nil)
	defer stop()
	self := c.role.Name
	if c.removed {
		f.coordinate(late, func(ctx context.Context, l policystore.Leadership) error {
			return l.PutDrillRun(ctx, federation.DrillRun{Name: "late-" + string(self), Run: "1", Phase: federation.DrillPassed}, 0)
		})
		_, err := late.PutExport(f.t.Context(), federation.Export{Cluster: self, Service: checkout})
		f.must(err)
	}
	_, err := late.PutDrain(f.t.Context(), federation.Drain{ID: federation.PolicyID{Origin: self, Name: "late"}, Cluster: reader}, 0)
	f.must(err)
	_, err = late.PutPolicy(f.t.Context(), signedPolicy(self, "late"))
	f.must(err)
}

// check waits until every member has in force what the acts so far leave.
func (f *fleet) check() {
	f.t.Helper()
	for name, c := range f.clusters {
		if c.removed {
			continue
		}
		f.retry("InForce", func(context.Context) error {
			if diff := cmp.Diff(f.wanted(), f.inForce(c.View())); diff != "" || !c.View().StoreSynced {
				return fmt.Errorf("in %s (-want +got):\n%s", name, diff)
			}
			return nil
		})
	}
}

// facts is a set of sentences.
type facts map[string]bool

func (s facts) add(words ...any) { s[fmt.Sprintf("%v", words)] = true }

func (f *fleet) wanted() facts {
	out := facts{}
	out.add("member", reader)
	for _, name := range signers {
		out.add("policy", name, "completed", 2, "[US]")
		out.add("policy", name, "undone", 1, "[US]")
		out.add("export rules", name)
		if f.clusters[name].removed {
			out.add("removal", name)
			continue
		}
		out.add("member", name)
		out.add("export", name)
		if f.clusters[name].role.Author {
			out.add("author", name)
			out.add("drain", name, "repair")
			out.add("drill run", name, "recorded")
		}
	}
	return out
}

func (f *fleet) inForce(v *reconcile.View) facts {
	out := facts{}
	for m := range v.Registered() {
		out.add("member", m.Name)
	}
	for name := range v.Removed {
		out.add("removal", name)
	}
	for _, name := range v.Authors {
		out.add("author", name)
	}
	for _, p := range v.InForce() {
		out.add("policy", p.ID.Origin, p.ID.Name, p.Generation, p.Residency.AllowedJurisdictions)
	}
	for _, r := range v.ExportRules {
		out.add("export rules", r.Author)
	}
	for _, x := range v.Exports[checkout] {
		out.add("export", x.Cluster)
	}
	for _, d := range v.Drains {
		if d.Holds {
			out.add("drain", d.ID.Origin, d.ID.Name)
		}
	}
	for name, run := range v.DrillRuns {
		if c := f.clusters[federation.ClusterName(name)]; c == nil || c.role.Author { // that of a former author may stay or go
			out.add("drill run", name, run.Message)
		}
	}
	return out
}
