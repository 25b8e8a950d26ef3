package policy

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// plan translates spec.rollout; nil is none.
func plan(spec *api.Rollout) (*federation.RolloutPlan, error) {
	if spec == nil {
		return nil, nil
	}
	p := &federation.RolloutPlan{}
	for _, w := range spec.Waves {
		var wave federation.Wave
		for _, r := range w.Regions {
			wave.Regions = append(wave.Regions, federation.Region(r))
		}
		for _, c := range w.Clusters {
			wave.Clusters = append(wave.Clusters, federation.ClusterName(c))
		}
		p.Waves = append(p.Waves, wave)
	}
	if spec.Bake != nil {
		p.Bake = spec.Bake.Duration
	}
	if spec.MaxLatency != nil {
		p.MaxLatency = spec.MaxLatency.Duration
	}
	if spec.MaxErrorRate == "" {
		return p, nil
	}
	percent, err := strconv.ParseFloat(strings.TrimSuffix(spec.MaxErrorRate, "%"), 64)
	if err != nil || percent < 0 || percent > 100 {
		return nil, fmt.Errorf("spec.rollout.maxErrorRate %q is not a percentage from 0%% to 100%%", spec.MaxErrorRate)
	}
	p.MaxErrors = federation.Measure{Known: true, PerMille: uint16(math.Round(percent * 10))}
	return p, nil
}

// steer fills in what a person has said of a policy since it was published. A fault says
// what of it, or of the spec, cannot be meant.
func steer(want *federation.Policy, policy *api.RoutingPolicy, have *federation.Policy, invalid error) string {
	var err error
	want.Undo, err = undo(policy, have)
	if err := errors.Join(invalid, err); err != nil {
		return err.Error()
	}
	return ""
}

// undo reads the annotation of a person who goes back: the generation of the history to
// go back to, 0 for none. It counts only while the newest version is the one that the
// person saw. One that was spoken while that version was refused is in the store already, and
// must not be lifted by the version's acceptance.
func undo(policy *api.RoutingPolicy, have *federation.Policy) (int64, error) {
	text, ok := policy.Annotations[api.AnnotationRolloutUndo]
	if !ok || have == nil {
		return 0, nil
	}
	old, back, err := undoOf(text)
	if err != nil {
		return 0, err
	}
	if old != policy.Generation || old != have.Observed && have.Undo != back {
		return 0, nil // the author has moved on
	}
	return goBack(*have, back)
}

// refusedUndo is the generation to which a policy's annotation asks to go back, if that is not allowed; otherwise 0. have may be nil.
func refusedUndo(policy *api.RoutingPolicy, have *federation.Policy) int64 {
	seen, back, err := undoOf(policy.Annotations[api.AnnotationRolloutUndo])
	if err != nil || have == nil || seen != policy.Generation {
		return 0
	}
	if _, err := goBack(*have, back); err == nil {
		return 0
	}
	return back
}

// undoOf reads the annotation's two generations: the one that the person saw, and the one to go
// back to.
func undoOf(text string) (seen, back int64, err error) {
	from, to, ok := strings.Cut(text, "/")
	seen, err = strconv.ParseInt(from, 10, 64)
	back, err2 := strconv.ParseInt(to, 10, 64)
	if !ok || err != nil || err2 != nil {
		return 0, 0, fmt.Errorf(`annotation %s is %q, want "<metadata.generation>/<generation to go back to>"; causewayctl rollout undo writes it`, api.AnnotationRolloutUndo, text)
	}
	return seen, back, nil
}

// goBack is back if the store's version of a policy may be left for it.
func goBack(have federation.Policy, back int64) (int64, error) {
	at := slices.IndexFunc(have.History, func(v federation.PolicyVersion) bool { return v.Generation == back })
	if at < 0 {
		return 0, fmt.Errorf("annotation %s: generation %d is not in the history of this policy, which has %s", api.AnnotationRolloutUndo, back, generations(have.History))
	}
	have.Undo = back
	if held, _, _ := rollout.InForce(have, nil, federation.Member{}); held.Generation != back {
		if have.History[at].Active.IsSet() || held.Active.IsSet() {
			return 0, fmt.Errorf("annotation %s: generation %d is from before a change of spec.active or of the residency, which an undo never takes back: use `causewayctl promote`, or change the spec", api.AnnotationRolloutUndo, back)
		}
		return 0, fmt.Errorf("annotation %s: generation %d would loosen the residency that generation %d asks for, which an undo never does: change the spec if that is intended", api.AnnotationRolloutUndo, back, held.Generation)
	}
	return back, nil
}

// spoken is the version that the store holds with what a person has said of its rollout since.
// It is for a newest spec that is refused: its author must be able to hold or take back what is in
// force when a region of it has left, or when the correction has a typo. An error says what cannot
// be meant.
func spoken(have federation.Policy, policy *api.RoutingPolicy) (federation.Policy, error) {
	said := have
	said.Hold = policy.Annotations[api.AnnotationRolloutHold] == "true"
	var seen, back int64 // no object is of generation 0
	var err error
	if text, asked := policy.Annotations[api.AnnotationRolloutUndo]; asked {
		seen, back, err = undoOf(text)
	}
	switch {
	case err != nil:
	case seen == policy.Generation:
		said.Undo, err = goBack(have, back)
	case have.Observed == policy.Generation:
		said.Undo = 0 // else an undo stands until a spec that is accepted ends it
	}
	if err != nil {
		return have, err
	}
	return said, nil
}

func generations(history []federation.PolicyVersion) string {
	if len(history) == 0 {
		return "none"
	}
	var out []string
	for _, v := range history {
		out = append(out, strconv.FormatInt(v.Generation, 10))
	}
	return strings.Join(out, ", ")
}

// unknownWaves names what waves name and no member is.
func unknownWaves(view *reconcile.View, p *federation.RolloutPlan) string {
	if p == nil {
		return ""
	}
	for i, w := range p.Waves {
		if fault := rule.UnknownRegions(view, w.Regions); fault != "" {
			return fmt.Sprintf("spec.rollout.waves[%d]: %s", i, fault)
		}
		for _, c := range w.Clusters {
			if !slices.ContainsFunc(view.Members, func(m reconcile.MemberView) bool { return m.Name == c }) {
				return fmt.Sprintf("spec.rollout.waves[%d]: no member is called %q", i, c)
			}
		}
	}
	return ""
}

// show tells of a published policy which versions there are and how far the newest has
// come. have is nil before that.
func show(status *api.RoutingPolicyStatus, have *reconcile.HeldPolicy) {
	shown := status.History
	status.Rollout, status.History = nil, nil
	if have == nil {
		return
	}
	held := int64(0)
	if have.Holds {
		held = have.Version.Generation
	}
	status.Rollout, status.History = standing.Status(have.Standing), history(have.Policy, held)
	for i := range status.History {
		v := &status.History[i]
		if at := slices.IndexFunc(shown, func(o api.PolicyVersion) bool { return o.Generation == v.Generation }); at >= 0 {
			v.PublishedAt = shown[at].PublishedAt
		} else if i == 0 {
			v.PublishedAt = new(metav1.Now().Rfc3339Copy())
		}
	}
}

// history shows the versions that the federation keeps, the newest first.
func history(p federation.Policy, inForce int64) []api.PolicyVersion {
	var out []api.PolicyVersion
	for i, v := range append([]federation.PolicyVersion{p.PolicyVersion}, p.History...) {
		if i > 0 && v.Generation == p.Generation {
			continue // it held before it was given a plan, and is its own predecessor
		}
		shown := api.PolicyVersion{
			Generation: v.Generation, InForce: v.Generation == inForce, OnPartition: string(v.OnPartition.Or()),
			Targets: v.ReachWords(), Regions: []string{}, Rules: standing.Rules(v.Rules),
		}
		for _, r := range v.Regions {
			shown.Regions = append(shown.Regions, string(r))
		}
		if v.MaxRecordAge > 0 {
			shown.MaxRecordAge = &metav1.Duration{Duration: v.MaxRecordAge}
		}
		out = append(out, shown)
	}
	return out
}
