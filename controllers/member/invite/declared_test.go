package invite_test

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/charter"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// declare puts an entry for eu-west with a new secret in force, and returns what its cluster would present.
func (w *world) declare(revision int64, replace bool) jointoken.Token {
	_, bits := jointoken.NewCredentials()
	secret := hex.AppendEncode(nil, bits)
	f, err := inforce.Find(w.t.Context(), kube)
	w.must(err)
	f.Spec.Members = []api.DeclaredMember{{Name: "eu-west", Region: "eu-west", Revision: revision, Replace: replace, SecretHash: hex.EncodeToString(jointoken.Hash(secret))}}
	w.must(kube.Update(w.t.Context(), f))
	w.awaits(w.founder, "the declaration", func(v *reconcile.View) bool {
		_, _ = w.founder.Declare(w.t.Context(), reconcile.Manifest{Members: charter.Declarations(f)})
		return v.Charter.Roster.Entry("eu-west").Revision == revision
	})
	token := w.invite("spare")
	token.ID, token.Secret = federation.ShortHash(string(secret)), secret
	return token
}

func (w *world) refusesSecret(token jointoken.Token, c *cluster, reason join.Reason, words string) {
	w.t.Helper()
	_, err := w.redeem(token, c)
	if refusal, ok := errors.AsType[*join.RefusalError](err); !ok || refusal.Reason != reason || !strings.Contains(refusal.Message, words) {
		w.t.Fatalf("want %s with %q, got %v", reason, words, err)
	}
}

func TestADeclaredSecretAdmitsOneRootAndReplacesOnlyOnRequest(t *testing.T) {
	w := newChartered(t)
	first, rebuilt := w.declare(1, false), w.newcomer("eu-west")
	fromGit := first
	fromGit.Secret = hex.AppendEncode(nil, jointoken.Hash(first.Secret))
	w.refusesSecret(fromGit, rebuilt, join.TokenUnknown, "")
	w.refusesSecret(first, w.newcomer("us-west"), join.TokenInvalid, "is for cluster eu-west")
	old := w.joinWith(first, w.newcomer("eu-west"))
	w.refusesSecret(first, rebuilt, join.TokenUsed, "replace: true")
	w.refusesSecret(first, w.clusterUnder("eu-west", old.ca), join.NameTaken, "another cluster has the name")
	w.refusesSecret(w.declare(2, false), rebuilt, join.NameTaken, "`revision: 3`")
	replacement := w.declare(3, true)
	present := func(v *reconcile.View) bool { return v.Members[0].Name == "eu-west" && v.Members[0].Present }
	w.awaits(w.founder, "the member's lease", present)
	w.refusesSecret(replacement, rebuilt, join.NameTaken, "still runs")
	old.stop()
	w.awaits(w.founder, "the end of the lease", func(v *reconcile.View) bool { return !present(v) })
	w.joinWith(replacement, rebuilt)
	w.refusesSecret(first, old, join.TokenUnknown, "was revoked")
}
