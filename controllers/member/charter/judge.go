package charter

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxFaults is how many entries a condition names.
const maxFaults = 5

// judge makes the condition MembersAccepted. refused says why this author has not put an entry in force.
func judge(view *reconcile.View, all []federation.Declaration, refused map[federation.ClusterName]error) metav1.Condition {
	faults := map[string][]string{}
	var awaited []federation.ClusterName
	for _, d := range all {
		if reason, message := judgeOne(view, d, refused[d.Cluster]); reason != "" {
			faults[reason] = append(faults[reason], fmt.Sprintf("%s: %s", d.Cluster, message))
		} else if !d.Removed && !isMember(view, d.Cluster) {
			awaited = append(awaited, d.Cluster)
		}
	}
	for _, reason := range []string{api.ReasonConflict, api.ReasonInvalid, api.ReasonPending, api.ReasonOutdated} {
		if list := faults[reason]; len(list) > 0 {
			out := metav1.Condition{Status: metav1.ConditionFalse, Reason: reason, Message: strings.Join(list[:min(len(list), maxFaults)], "; ")}
			if reason == api.ReasonPending {
				out.Status = metav1.ConditionUnknown
			}
			return out
		}
	}
	message := "every entry of spec.members is in force"
	if len(awaited) > 0 {
		message += fmt.Sprintf("; %v have not joined: see the condition Joined there", awaited)
	}
	return metav1.Condition{Status: metav1.ConditionTrue, Reason: api.ReasonAccepted, Message: message}
}

func isMember(view *reconcile.View, c federation.ClusterName) bool {
	return slices.ContainsFunc(view.Members, func(m reconcile.MemberView) bool { return m.Name == c })
}

// judgeOne returns no reason for an entry that says what is in force.
func judgeOne(view *reconcile.View, d federation.Declaration, refusal error) (reason, message string) {
	entry := view.Charter.Roster.Entry(d.Cluster)
	next := fmt.Sprintf("`revision: %d`", entry.Revision+1)
	_, removed := view.Removed[d.Cluster]
	switch state := view.Charter.Roster.State(d); {
	case removed && d.Removed:
		return "", ""
	case removed:
		return api.ReasonOutdated, "it was removed for good: delete its entry"
	case state == federation.DeclarationOutdated:
		return api.ReasonOutdated, fmt.Sprintf("revision %d is in force, so this entry does nothing: apply the newer manifest, or give it %s", entry.Revision, next)
	case state == federation.DeclarationDiffers:
		return api.ReasonConflict, fmt.Sprintf("revision %d is in force with another content, and admits nobody while an author differs: undo the edit, or give it %s", entry.Revision, next)
	case state == federation.DeclarationReused:
		return api.ReasonInvalid, "its secretHash is another cluster's, was revoked, or is from before a restore: make a new secret"
	case refusal != nil && !errors.Is(refusal, policystore.ErrStale):
		return api.ReasonInvalid, refusal.Error()
	case state == federation.DeclarationNew:
		return api.ReasonPending, "waits until an author has published this entry"
	case entry.DisputedBy != "":
		return api.ReasonConflict, fmt.Sprintf("the author %s declares it differently, so nobody is admitted under this name: make the entries equal, or give the right one %s", entry.DisputedBy, next)
	}
	if drift := driftOf(view, d, entry); drift != "" {
		return api.ReasonOutdated, fmt.Sprintf("the federation has `%s`: put that into the entry, or keep the entry to undo it, with %s in both cases", drift, next)
	}
	return "", ""
}

// driftOf says what a command has changed since an entry came into force.
func driftOf(view *reconcile.View, d federation.Declaration, entry federation.RosterEntry) string {
	var fields []string
	if author := slices.Contains(view.Authors, d.Cluster); author != d.Author {
		fields = append(fields, fmt.Sprintf("author: %t", author))
	}
	if voter := slices.Contains(view.Charter.Voters, d.Cluster); voter != d.Voter {
		fields = append(fields, fmt.Sprintf("voter: %t", voter))
	}
	if at := view.Locations[d.Cluster]; isMember(view, d.Cluster) && at != d.Location && (!d.Replace || entry.SpentBy != "") {
		fields = append(fields, fmt.Sprintf("region: %q, jurisdiction: %q", at.Region, at.Jurisdiction))
	}
	return strings.Join(fields, ", ")
}
