package rotation_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestAnExpiredRootIsExtendedOnlyByItsOwnKey(t *testing.T) {
	renewed, stranger, now := root(), root(), time.Now()
	expired := identitytest.Renew(t, renewed.CertPEM, renewed.KeyPEM, now.Add(-72*time.Hour), now.Add(-48*time.Hour))
	own, foreign := update(leaf(renewed, "a", identity.RoleOperator), 2, renewed), update(leaf(stranger, "a", identity.RoleOperator), 2, stranger)
	for _, origin := range []rotation.Origin{rotation.Invited, rotation.Static} {
		held := rotation.Followed{Domain: domain, Origin: origin}
		if got := held.Follow("demo", "a", expired, rotation.History{own}); got.Roots+got.Renewed != string(renewed.CertPEM) {
			t.Errorf("%s: the renewal was not followed: %+v", origin, got)
		}
		if got := held.Follow("demo", "a", expired, rotation.History{foreign}); got.Sequence != 0 {
			t.Errorf("%s: a root of the same name and another key was followed", origin)
		}
		held.RetiredCAs = []identity.KeyID{key(expired)}
		if got := held.Follow("demo", "a", expired, rotation.History{own}); got.Sequence != 0 {
			t.Errorf("%s: a retired root has renewed itself", origin)
		}
	}
	saved := rotation.Followed{Domain: domain, Origin: rotation.Static, Keys: rotation.Keys{Sequence: own.Sequence}}
	if saved.Follow("demo", "a", expired, rotation.History{own}).Renewed == "" {
		t.Error("a renewal of which only the number is saved is not followed")
	}
	both := update(leaf(renewed, "a", identity.RoleOperator), 2, renewed, stranger)
	if got := follow(rotation.Followed{Origin: rotation.Static}, renewed, both); strings.Contains(got.Renewed, string(stranger.CertPEM)) {
		t.Error("an update has added a root to static ones")
	}
}
