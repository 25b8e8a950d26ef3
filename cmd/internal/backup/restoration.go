package backup

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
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
			name, id := o.GetNamespace()+"/"+o.GetName(), federation.PolicyID{Origin: b.Founder.Cluster, Namespace: o.GetNamespace(), Name: o.GetName()}
			p, residency := published[id], published[federation.UnacceptedOf(id)]
			if p == nil && residency == nil {
				r.Omitted = append(r.Omitted, name)
				continue
			}
			if o, err = asPublished(o, cmp.Or(p, residency)); err == nil && p != nil && residency != nil {
				err = r.addResidency(o, residency)
			}
			if err != nil {
				return r, fmt.Errorf("the backup's RoutingPolicy %s: %w", name, err)
			}
		}
		r.Objects = append(r.Objects, o)
	}
	return r, nil
}

// addResidency keeps the residency rule of a refused spec in a policy of its own, unless the restored object o still has it.
func (r *Restoration) addResidency(o *unstructured.Unstructured, rule *federation.Policy) error {
	var object api.RoutingPolicy
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &object); err != nil {
		return err
	}
	if asked, _ := policy.Wanted(rule.ID.Origin, &object); !rollout.TightensResidency(asked.PolicyVersion, rule.PolicyVersion) {
		return nil
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(new(policy.SpecOf(*rule)))
	extra := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	extra.SetGroupVersionKind(o.GroupVersionKind())
	extra.SetNamespace(o.GetNamespace())
	extra.SetName(o.GetName() + "-residency")
	extra.SetGeneration(1)
	extra.SetAnnotations(map[string]string{api.AnnotationSkipValidation: "true"}) // the rule was admitted once
	r.Objects = append(r.Objects, extra)
	return err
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
		spec.Rollout = policy.RolloutSpec(p.Rollout)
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
