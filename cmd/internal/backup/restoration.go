package backup

import (
	"fmt"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// Restoration is what Put makes of a backup. The saved copy says what was in force: an object's spec may have
// been refused, and the status that told so is not in a backup.
type Restoration struct {
	// Objects replace those of the backup.
	Objects []*unstructured.Unstructured
	// Omitted are the RoutingPolicies that were not published, as namespace/name.
	Omitted []string
	// Paused are the founder's policies that have an active cluster, also those without an object.
	Paused []federation.Policy

	savedCopy []byte
}

// Restoration changes nothing, neither in a cluster nor in the backup.
func (b *Backup) Restoration() (r Restoration, err error) {
	var saved policystore.SavedCopy
	if r.savedCopy, err = policystore.MarkAsBackup(b.SavedCopy, b.Founder.Cluster); err == nil {
		saved, err = policystore.ReadSavedCopy(r.savedCopy)
	}
	if err != nil {
		return r, errSavedCopy(err)
	}
	published := map[federation.PolicyID]*federation.Policy{}
	for i := range saved.Policies {
		p := &saved.Policies[i]
		if p.Heir == "" {
			published[p.ID] = p
		}
		if p.Signer() == b.Founder.Cluster && p.Active.IsSet() {
			r.Paused = append(r.Paused, *p)
		}
	}
	for _, o := range b.Objects {
		if o.GetKind() == kindRoutingPolicy {
			name, p := o.GetNamespace()+"/"+o.GetName(), published[federation.PolicyID{Origin: b.Founder.Cluster, Namespace: o.GetNamespace(), Name: o.GetName()}]
			if p == nil {
				r.Omitted = append(r.Omitted, name)
				continue
			}
			if o, err = asPublished(o, p); err != nil {
				return r, fmt.Errorf("the backup's RoutingPolicy %s: %w", name, err)
			}
		}
		r.Objects = append(r.Objects, o)
	}
	return r, nil
}

func errSavedCopy(err error) error {
	return fmt.Errorf("reading the backup's copy of the policy store: %w: use another backup, or the causewayctl that wrote this one", err)
}

// asPublished gives an object the spec of p, if either has an active cluster. Any other spec that was refused
// will be refused again, whereas a refused promotion would be tried anew.
func asPublished(o *unstructured.Unstructured, p *federation.Policy) (*unstructured.Unstructured, error) {
	var object api.RoutingPolicy
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &object); err != nil {
		return nil, err
	}
	if object.Spec.Active == nil && !p.Active.IsSet() {
		return o, nil
	}
	spec := policy.SpecOf(*p)
	asked, invalid := policy.Wanted(p.ID.Origin, &object)
	asked.Active = p.Active
	asked.KeepImplicit(&p.Rules)
	if invalid == nil && asked.Same(p.PolicyVersion) && reflect.DeepEqual(asked.Rollout, p.Rollout) {
		object.Spec.Active = spec.Active // the rest stays in the user's own words
	} else {
		spec.Rollout = rolloutSpec(p.Rollout)
		object.Spec = spec
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&object.Spec)
	out := o.DeepCopy()
	out.Object["spec"] = fields
	out.SetGeneration(p.Observed)
	if notes := out.GetAnnotations(); p.Undo == 0 && notes[api.AnnotationRolloutUndo] != "" { // it may name a generation that comes again
		delete(notes, api.AnnotationRolloutUndo)
		out.SetAnnotations(notes)
	}
	return out, err
}

func rolloutSpec(plan *federation.RolloutPlan) *api.Rollout {
	if plan == nil {
		return nil
	}
	out := &api.Rollout{}
	for _, w := range plan.Waves {
		var wave api.RolloutWave
		for _, region := range w.Regions {
			wave.Regions = append(wave.Regions, api.RegionName(region))
		}
		for _, cluster := range w.Clusters {
			wave.Clusters = append(wave.Clusters, api.ClusterName(cluster))
		}
		out.Waves = append(out.Waves, wave)
	}
	if plan.Bake > 0 {
		out.Bake = &metav1.Duration{Duration: plan.Bake}
	}
	if plan.MaxLatency > 0 {
		out.MaxLatency = &metav1.Duration{Duration: plan.MaxLatency}
	}
	if plan.MaxErrors.Known {
		out.MaxErrorRate = fmt.Sprintf("%g%%", float64(plan.MaxErrors.PerMille)/10)
	}
	return out
}

// Advice says what is left to do after the restore; "" is nothing.
func (r Restoration) Advice() (text string) {
	var lines []string
	for i := range r.Paused {
		p := &r.Paused[i]
		note := fmt.Sprintf("was %s", p.Active.Cluster)
		if _, kept := p.ID.KeptFence(); kept {
			note += "; it has no policy, so this prints the one to apply"
		}
		for _, service := range p.Targets {
			lines = append(lines, fmt.Sprintf("\n  causewayctl promote %s --to CLUSTER   # %s", service, note))
		}
	}
	if len(lines) > 0 {
		text = "\nThese services are paused, and their calls fail. Find the cluster that has the data now, promote it,\nand put the number that the command prints into the manifest:"
	}
	for _, line := range slices.Compact(slices.Sorted(slices.Values(lines))) {
		text += line
	}
	if len(r.Omitted) > 0 {
		text += fmt.Sprintf("\nThese RoutingPolicies were superseded or had never been accepted, and are not restored: %v", r.Omitted)
	}
	return text
}
