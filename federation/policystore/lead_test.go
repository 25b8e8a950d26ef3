package policystore_test

import (
	"context"
	"errors"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// term is one time that a client led.
type term struct {
	policystore.Leadership
	ctx context.Context //nolint:containedctx // it is what is tested
}

// campaign leads whenever it can and sends each term, until the test ends.
func (c *client) campaign(t *testing.T) <-chan term {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	terms, done := make(chan term, 16), make(chan struct{})
	go func() {
		defer close(done)
		_ = c.Lead(ctx, "rollouts", func(ctx context.Context, l policystore.Leadership) {
			terms <- term{l, ctx}
			<-ctx.Done()
		})
	}()
	t.Cleanup(func() { cancel(); <-done })
	return terms
}

func (c *client) rollout(wave int) federation.Rollout {
	return federation.Rollout{
		Policy: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"},
		To:     2, From: 1, Phase: federation.RolloutProgressing, Wave: wave,
	}
}

func next(t *testing.T, terms <-chan term) (out term) {
	t.Helper()
	await(t, "a term", func() bool {
		select {
		case out = <-terms:
			return true
		default:
			return false
		}
	})
	return out
}

func TestOneLeadsAndTheOtherAfterItsDeathAndTheDeposedCannotWrite(t *testing.T) {
	s := startStore(t)
	p := s.proxy(t)
	a := s.open(t, "a", func(c *policystore.Config) { brief(c); p.through(c) })
	b := s.brief(t, "b")
	await(t, "the first read", func() bool { return a.Status().Synced })
	ofA := a.campaign(t)
	first := next(t, ofA)
	ofB := b.campaign(t)
	put, err := first.PutRollout(t.Context(), a.rollout(0), 0, 0)
	if err != nil || put.Revision == 0 || put.Coordinator != "a" {
		t.Fatalf("%+v, %v", put, err)
	}
	if again, err := first.PutRollout(t.Context(), a.rollout(0), 0, 0); err != nil || again.Revision != put.Revision {
		t.Errorf("an equal one was written again: %+v, %v", again, err)
	}
	await(t, "the rollout", func() bool { return b.State().Rollouts[put.Policy].Revision == put.Revision })
	raw := s.raw(t)
	await(t, "both candidates", func() bool { return len(keysUnder(t, raw, place+"elections/")) == 2 })
	if len(ofB) > 0 {
		t.Fatal("two lead")
	}
	p.setCut(true) // as if its machine had gone
	second := next(t, ofB)
	await(t, "the first to know that it is lost", func() bool { return first.ctx.Err() != nil })
	if _, err := second.PutRollout(t.Context(), b.rollout(1), put.Revision-1, 0); !errors.Is(err, policystore.ErrStale) {
		t.Errorf("decided from what is older: %v", err)
	}
	if _, err := second.PutRollout(t.Context(), b.rollout(1), put.Revision, 0); err != nil {
		t.Fatal(err)
	}
	await(t, "the loss to be told", func() bool { return !a.Status().Connected })
	p.setCut(false)
	await(t, "a to be back", func() bool { return a.Status().Connected })
	if _, err := first.PutRollout(t.Context(), a.rollout(5), put.Revision, 0); !errors.Is(err, policystore.ErrDeposed) {
		t.Errorf("a deposed leader wrote: %v", err)
	}
	if err := first.DeleteRollout(t.Context(), put.Policy, 0); !errors.Is(err, policystore.ErrDeposed) {
		t.Errorf("a deposed leader removed: %v", err)
	}
	await(t, "the second's word", func() bool { return a.State().Rollouts[put.Policy].Wave == 1 })
	policy := "/causeway/v1/prod/policies/" + string(put.Policy.Origin) + "/" + put.Policy.Namespace + "/" + put.Policy.Name
	if _, err := raw.Put(t.Context(), policy, "what only others can verify"); err != nil {
		t.Fatal(err)
	}
	if err := second.DeleteRollout(t.Context(), put.Policy, 0); !errors.Is(err, policystore.ErrStale) {
		t.Errorf("removed under a policy that stands: %v", err)
	}
	if _, err := raw.Delete(t.Context(), policy); err != nil {
		t.Fatal(err)
	}
	if err := second.DeleteRollout(t.Context(), put.Policy, 0); err != nil {
		t.Fatal(err)
	}
	await(t, "the removal", func() bool { return len(a.State().Rollouts) == 0 })
}

func TestNoWaveBeginsOfAPolicyThatItsAuthorHasChangedMeanwhile(t *testing.T) {
	s := startStore(t)
	a := s.brief(t, "a")
	leader := next(t, a.campaign(t))
	policy := federation.Policy{ID: a.rollout(0).Policy, PolicyVersion: federation.PolicyVersion{Generation: 2, Scope: federation.ScopeNamespace}}
	seen, err := a.PutPolicy(t.Context(), policy)
	if err != nil {
		t.Fatal(err)
	}
	first, err := leader.PutRollout(t.Context(), a.rollout(0), 0, seen.Revision)
	if err != nil {
		t.Fatal(err)
	}
	seen.Hold = true
	paused, err := a.PutPolicy(t.Context(), seen)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := leader.PutRollout(t.Context(), a.rollout(1), first.Revision, seen.Revision); !errors.Is(err, policystore.ErrStale) {
		t.Errorf("the next wave, decided before the pause: %v", err)
	}
	if _, err := leader.PutRollout(t.Context(), a.rollout(1), first.Revision, paused.Revision); err != nil {
		t.Errorf("decided from what stands: %v", err)
	}
}

// The last good value is all that the coordinator will ever have, and a gate may fail.
func TestARolloutIsTakenBackThoughTheCoordinatorRefusesThePolicysNewestValue(t *testing.T) {
	s := startStore(t)
	a, b := s.client(t, "a"), s.brief(t, "b")
	leader := next(t, b.campaign(t))
	seen, err := a.PutPolicy(t.Context(), federation.Policy{ID: b.rollout(0).Policy, PolicyVersion: federation.PolicyVersion{Generation: 2, Scope: federation.ScopeNamespace}})
	if err != nil {
		t.Fatal(err)
	}
	first, err := leader.PutRollout(t.Context(), b.rollout(0), 0, seen.Revision)
	if err != nil {
		t.Fatal(err)
	}
	a.stop() // else it would put its own back
	if _, err := s.raw(t).Put(t.Context(), place+"policies/a/shop/p", `{"schemaVersion":1,"order":1}`); err != nil {
		t.Fatal(err)
	}
	await(t, "the refusal", func() bool { return b.State().Refused[seen.ID].Why != "" })
	if _, err := leader.PutRollout(t.Context(), b.rollout(1), first.Revision, seen.Revision); !errors.Is(err, policystore.ErrStale) {
		t.Errorf("the next wave: %v", err)
	}
	back := b.rollout(0)
	back.Phase = federation.RolloutRolledBack
	if _, err := leader.PutRollout(t.Context(), back, first.Revision, seen.Revision); err != nil {
		t.Errorf("taking it back: %v", err)
	}
}

func TestLeaderWhoseKeyIsTakenIsDeposedByItsNextWrite(t *testing.T) {
	s := startStore(t)
	a := s.brief(t, "a")
	terms := a.campaign(t)
	first := next(t, terms)
	raw := s.raw(t)
	for _, key := range keysUnder(t, raw, "/causeway/v1/prod/elections/") {
		if _, err := raw.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := first.PutRollout(t.Context(), a.rollout(0), 0, 0); !errors.Is(err, policystore.ErrDeposed) {
		t.Errorf("writing without the key: %v", err)
	}
	if first.ctx.Err() == nil {
		t.Error("the term goes on")
	}
	if _, err := next(t, terms).PutRollout(t.Context(), a.rollout(0), 0, 0); err != nil {
		t.Error(err)
	}
}

func TestLeaderIsElectedAgainAfterTheStoreWasAway(t *testing.T) {
	s := startStore(t)
	a := s.brief(t, "a")
	terms := a.campaign(t)
	first := next(t, terms)
	s.stop()
	await(t, "the loss to be told", func() bool { return first.ctx.Err() != nil })
	s.start()
	if _, err := next(t, terms).PutRollout(t.Context(), a.rollout(0), 0, 0); err != nil {
		t.Error(err)
	}
}

const rolloutKey = place + "rollouts/a/shop/p"

// Whoever wrote it, and wherever they have gone: a policy must not wait for them for ever.
func TestRecordThatNobodyWeTrustHasSignedIsWrittenOver(t *testing.T) {
	s := startStore(t)
	a := s.brief(t, "a")
	leader, raw := next(t, a.campaign(t)), s.raw(t)
	spoil := func() {
		t.Helper()
		if _, err := raw.Put(t.Context(), rolloutKey, `{"schemaVersion":1,"coordinator":"gone"}`); err != nil {
			t.Fatal(err)
		}
	}
	spoil()
	first, err := leader.PutRollout(t.Context(), a.rollout(0), 0, 0)
	if err != nil {
		t.Fatalf("decided from none: %v", err)
	}
	await(t, "the record", func() bool { return a.State().Rollouts[first.Policy].Revision == first.Revision })
	spoil() // the last good one stays in force, and is decided from
	if _, err := leader.PutRollout(t.Context(), a.rollout(1), first.Revision, 0); err != nil {
		t.Errorf("decided from the last good one: %v", err)
	}
	if _, err := raw.Put(t.Context(), place+"drillruns/region", "{}"); err != nil {
		t.Fatal(err)
	}
	run := federation.DrillRun{Name: "region", Run: "r1", Owner: "a", DrillSpec: aDrill("a").DrillSpec, Phase: federation.DrillInjected}
	if err := leader.PutDrillRun(t.Context(), run, 0); err != nil {
		t.Errorf("a drill's: %v", err)
	}
}

func TestRecordOutlivesTheTrustDomainOfTheLeaderWhoWroteIt(t *testing.T) {
	s := startStore(t)
	partner := identitytest.NewCA(t, "partner")
	theirs := operator("z")
	theirs.TrustDomain = "partner"
	source := s.ca.Source(operator("a"))
	if err := source.SetBundle("partner", partner.Bundle()); err != nil {
		t.Fatal(err)
	}
	quick := func(c *policystore.Config, _ *policystore.Deps) { brief(c) }
	z, a := s.clientOf(t, "z", partner.Source(theirs), quick), s.clientOf(t, "a", source, quick)
	put, err := next(t, z.campaign(t)).PutRollout(t.Context(), z.rollout(1), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	strict := s.brief(t, "b") // knows no partner
	if len(strict.State().Rollouts) != 0 {
		t.Fatal("a stranger is believed")
	}
	z.stop()
	next(t, a.campaign(t))
	await(t, "the next leader to vouch for it", func() bool { return strict.State().Rollouts[put.Policy].Coordinator == "a" })
	if got := strict.State().Rollouts[put.Policy]; got.Wave != 1 || got.To != put.To {
		t.Errorf("it has become %+v", got)
	}
}
