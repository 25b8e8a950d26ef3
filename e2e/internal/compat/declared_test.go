//go:build compat

package compat_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// declaredData is what TestRecordDeclared of e2e/internal/restore records. The member's objects are from after a restore of the founder.
func declaredData() []stored {
	roster := []string{".Charter.Roster.Entries[0].Revision=2", ".Charter.Roster.Entries[2].SpentBy=?", ".Charter.Roster.Entries[2].SecretID=?", ".Charter.Roster.Closed[0]=?"}
	return []stored{
		{"backup", openFounderBackup, append([]string{".File[state][*=causeway-founding"}, roster...)},
		{"member", openDeclaredMember, append([]string{
			".Charter.Roster.MinRevision=2", ".Settings.Authors[0]=us-east", ".InForce[eu-west]=true", ".InForce[us-east]=true", ".InForce[us-west]=true",
		}, roster...)},
		{"founder", openFounder, []string{".Enrolled[", ".Admitted.Admissions["}},
		{"founding", openFounding, []string{
			".Authors[0]=us-east", ".Founder[own reference]=true", ".Founder[other reference]=true",
			".Founder[own reference, alone]=true", ".Founder[other reference, alone]=false",
		}},
		{"restored", openRestoredFounder, []string{".InstanceID=?"}},
		{"specs", openSpecs, []string{".Federation.Members[2].SecretHash=?", ".Federation.Reference.Authors[0].Roots=?", ".Federation.Reference.Authors[0].Addresses[0]=?"}},
	}
}

// openDeclaredMember also compares the manifest with the stored roster. If a digest were computed differently, each entry would be a conflict.
func openDeclaredMember(t *testing.T, dir string) facts {
	f := openMember(t, dir)
	manifest := typed[api.MeshFederation](t, objects(t, dir, "resources.json")[0])
	for i, m := range manifest.Spec.Members { // sorted, as the roster is
		d := federation.Declaration{
			Cluster: federation.ClusterName(m.Name), Revision: cmp.Or(m.Revision, 1), Author: m.Author, Voter: m.Voter, SecretHash: m.SecretHash,
			Location: federation.Location{Region: federation.Region(m.Region), Jurisdiction: federation.Jurisdiction(m.Jurisdiction)},
		}
		digest := federation.Roster{}.With(d).Entry(d.Cluster).Digest
		include(f, ".InForce["+string(m.Name)+"]", digest == f[".Charter.Roster.Entries["+strconv.Itoa(i)+"].Digest"])
	}
	return f
}

// openFounding asks whether the cluster still knows itself as the founder. Its MeshFederation is new, so only the founding record can tell.
func openFounding(t *testing.T, dir string) facts {
	kube, owner := restoreCluster(t, dir, recordedFounder)
	f := facts{}
	include(f, ".Authors", settingsOf(t, kube, owner).Authors)
	references := map[string]string{"own reference": owner.Spec.Reference.Authors[0].Roots, "other reference": string(read(t, dir, "us-west.pem"))}
	ask := func(suffix string) {
		for name, roots := range references {
			owner.Spec.Reference.Authors[0].Roots = roots
			must(t, kube.Update(t.Context(), owner))
			include(f, ".Founder["+name+suffix+"]", settingsOf(t, kube, owner).Initial.Founder)
		}
	}
	ask("")

	// The record's roots count only until another cluster has joined.
	var record corev1.ConfigMap
	must(t, kube.Get(t.Context(), client.ObjectKey{Namespace: recordedNamespace, Name: "causeway-founding"}, &record))
	record.Data["founding.json"] = strings.Replace(record.Data["founding.json"], `,"joined":true`, "", 1)
	must(t, kube.Update(t.Context(), &record))
	ask(", alone")
	return f
}

// openRestoredFounder applies a manifest from before the restore, which leaves the original's ID to the founding record.
func openRestoredFounder(t *testing.T, dir string) facts {
	kube, owner := restoreCluster(t, dir, "spare")
	owner.Spec.Cluster.InstanceID = ""
	must(t, kube.Update(t.Context(), owner))
	return facts{".InstanceID": settingsOf(t, kube, owner).InstanceID}
}

// TestAnUnreadFoundingRecordIsCaught renames two fields, which the operator takes for absent without an error.
func TestAnUnreadFoundingRecordIsCaught(t *testing.T) {
	dir := unpacked(t, "testdata/8ee7b85/declared")
	rename := strings.NewReplacer(`\"roots\":`, `\"other\":`, `\"joined\":`, `\"another\":`)
	must(t, os.WriteFile(filepath.Join(dir, "us-east.json"), []byte(rename.Replace(string(read(t, dir, "us-east.json")))), 0o600))
	breaks := lost(stored{name: "founding"}.expected(t, dir), openFounding(t, dir))
	for _, name := range []string{"other reference", "own reference, alone"} {
		if want := ".Founder[" + name + `] was "true", is "false"`; !slices.Contains(breaks, want) {
			t.Errorf("got the breaks %q, want %q among them", breaks, want)
		}
	}
}
