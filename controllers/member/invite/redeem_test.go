package invite_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/invite"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

func (w *world) refused(token jointoken.Token, c *cluster, reason join.Reason, says string) {
	w.t.Helper()
	_, err := w.redeem(token, c)
	var refusal *join.RefusalError
	if !errors.As(err, &refusal) || refusal.Reason != reason || !strings.Contains(refusal.Message, says) {
		w.t.Errorf("got %#v, want %s and %q", err, reason, says)
	}
}

func (w *world) admitted(c *cluster, name federation.ClusterName, want bool) {
	w.t.Helper()
	controllertest.Await(w.t, fmt.Sprintf("%s to have an admission of %s: %t", c.name, name, want), func() bool {
		_, has := c.View().Admissions[name]
		return has == want
	})
}

func TestATokenAdmitsOneRootAndCanBeRedeemedAgainByIt(t *testing.T) {
	w := newWorld(t)
	token, c := w.invite("eu-west"), w.newcomer("eu-west")
	for range 2 { // as after a crash before the answer was saved
		welcome, err := w.redeem(token, c)
		w.must(err)
		if welcome.Bundles[w.founder.ca.Domain()] != string(w.founder.ca.Bundle()) || len(welcome.Authors) != 1 || len(welcome.Locations) != 1 {
			t.Errorf("welcome: %+v", welcome)
		}
	}
	w.refused(token, w.newcomer("eu-west"), join.TokenUsed, "works only once")
	w.admitted(w.founder, "eu-west", true)
	w.refused(token, w.clusterUnder("eu-west", c.ca), join.TokenUsed, "by another cluster")

	var secrets corev1.SecretList
	w.must(kube.List(t.Context(), &secrets, client.InNamespace(w.founder.namespace)))
	record, err := w.tokens.Get(t.Context(), token.ID)
	w.must(err)
	if len(secrets.Items) != 1 || !bytes.Equal(record.Hash, jointoken.Hash(token.Secret)) || record.State(time.Now()) != tokenstore.Used {
		t.Errorf("%d Secrets, record %+v", len(secrets.Items), record)
	}
}

// Two controllers stand for a deposed leader and its successor: they share no lock.
func TestOfConcurrentRedemptionsOneWins(t *testing.T) {
	w := newWorld(t)
	token := w.invite("eu-west")
	var won atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		c, inviter := w.newcomer("eu-west"), w.newInviter(w.founder, true)
		all.Go(func() {
			request := join.Request{Secret: token.Secret, Bundle: string(c.ca.Bundle()), InstanceID: c.settings.InstanceID}
			if _, err := inviter.Redeem(t.Context(), token.ID, operator(c.ca, c.name), request); err == nil {
				won.Add(1)
			}
		})
	}
	all.Wait()
	if won.Load() != 1 {
		t.Errorf("%d clusters have redeemed one token", won.Load())
	}
}

func TestBadTokensAreRefusedAndSpendNothing(t *testing.T) {
	w := newWorld(t)
	token, revoked, c := w.invite("eu-west"), w.invite("eu-west"), w.newcomer("eu-west")
	_, err := w.tokens.Revoke(t.Context(), revoked.ID)
	w.must(err)
	w.refused(revoked, c, join.TokenUnknown, "was revoked")

	for _, guessed := range []jointoken.Token{token, revoked} { // the same answer, whatever the token's state
		_, guessed.Secret = jointoken.NewCredentials()
		w.refused(guessed, c, join.TokenUnknown, "no such token")
	}
	w.refused(token, w.newcomer("ap-south"), join.TokenInvalid, "is for spiffe://eu-west")
	w.refused(token, w.cluster("eu-west", w.founder.ca.Domain()), join.TokenInvalid, "is for spiffe://eu-west")

	borrowed := w.newcomer("eu-west") // offers a root under which it has no key
	borrowed.ca = c.ca
	w.refused(token, borrowed, join.TokenInvalid, "does not verify")

	foreign := token
	foreign.Inviter.Bundle = string(identitytest.NewCA(t, token.Inviter.TrustDomain).Bundle())
	if _, err := w.redeem(foreign, c); !errors.Is(err, join.ErrNotTheInviter) {
		t.Errorf("a token that pins another root: %v", err)
	}
	_, err = w.redeem(token, c)
	w.must(err)
}

func TestWithoutALiveTokenThereIsNoHandshake(t *testing.T) {
	w := newWorld(t)
	token, c := w.invite("eu-west"), w.newcomer("eu-west")
	unknown := token
	unknown.ID, _ = jointoken.NewCredentials()
	if _, err := w.redeem(unknown, c); !errors.Is(err, join.ErrClosed) {
		t.Errorf("an unknown ID: %v", err)
	}
	w.ahead.Add(int64(jointoken.DefaultLifetime + time.Second))
	if _, err := w.redeem(token, c); !errors.Is(err, join.ErrClosed) {
		t.Errorf("an expired token: %v", err)
	}
	var refusal *join.RefusalError // it may expire after the handshake
	_, err := w.inviter.Redeem(t.Context(), token.ID, operator(c.ca, c.name), join.Request{Secret: token.Secret, Bundle: string(c.ca.Bundle())})
	if !errors.As(err, &refusal) || refusal.Reason != join.TokenExpired {
		t.Errorf("an expired token: %v", err)
	}
}

func TestATakenNameIsRefused(t *testing.T) {
	w := newWorld(t)
	first, second, late := w.invite("eu-west"), w.invite("eu-west"), w.invite("eu-west")
	_, err := w.redeem(first, w.newcomer("eu-west"))
	w.must(err)
	w.admitted(w.founder, "eu-west", true)
	w.refused(second, w.newcomer("eu-west"), join.NameTaken, "another cluster is joining")

	w.ahead.Add(int64(invite.Reservation)) // the first never comes
	w.join("eu-west")
	w.refused(late, w.newcomer("eu-west"), join.NameTaken, "taken by a member")
	if _, err := w.create("eu-west"); err == nil || !strings.Contains(err.Error(), "causewayctl leave") {
		t.Errorf("creating a token for a member: %v", err)
	}
	if r, err := w.tokens.Get(t.Context(), first.ID); err != nil || !r.Revoked {
		t.Errorf("the token whose admission was replaced: %+v, %v", r, err)
	}
}

// The founder does not trust the registration, so its view lacks it.
func TestANameThatAnUntrustedClusterHasRegisteredIsTaken(t *testing.T) {
	w := newWorld(t)
	token := w.invite("eu-west")
	w.store.Member("eu-west", "another")
	w.refused(token, w.newcomer("eu-west"), join.NameTaken, "remove-cluster")
}

func TestOnlyAnAuthorWithAnAddressInvites(t *testing.T) {
	w := newWorld(t)
	token := w.invite("eu-west")
	w.founder.settings.GatewayAddresses = []federation.GatewayAddress{{Instance: "gateway-0", Address: "gateway-0.outbound-only.invalid.:15443"}}
	w.configure(w.founder)
	controllertest.Await(t, "token create to miss an address", func() bool {
		_, err := w.create("ap-south")
		return errors.Is(err, tokenstore.ErrNotReady) && strings.Contains(err.Error(), "no address")
	})

	w.founder.settings.Authors = []federation.ClusterName{"us-west"}
	w.configure(w.founder)
	controllertest.Await(t, "the new authors", func() bool { return w.founder.View().NoAuthor })
	if _, err := w.create("ap-south"); err == nil || !strings.Contains(err.Error(), "[us-west]") {
		t.Errorf("creating a token: %v", err)
	}
	w.refused(token, w.newcomer("eu-west"), join.NotAnAuthor, "not an author")
}

func TestAClusterThatLeavesLosesItsAdmissionAndCanBeInvitedAgain(t *testing.T) {
	w := newWorld(t)
	west, _ := w.join("us-west")
	leaver, token := w.join("eu-west")
	if _, err := w.tokens.Revoke(t.Context(), token.ID); err == nil || !strings.Contains(err.Error(), "has joined") {
		t.Errorf("revoking a member's token: %v", err)
	}
	controllertest.Await(t, "eu-west to withdraw", func() bool { return leaver.Unregister(t.Context()) == nil })
	leaver.stop()
	controllertest.Await(t, "the founder to withdraw the admission", func() bool {
		w.round()
		_, has := w.founder.View().Admissions["eu-west"]
		return !has
	})
	w.admitted(west, "eu-west", false)
	if trusts(west, leaver.ca, "eu-west") {
		t.Error("us-west still trusts the leaver's root")
	}
	w.refused(token, leaver, join.TokenUsed, "works only once")

	again, _ := w.join("eu-west")
	w.sees(west, "eu-west")
	if trusts(west, leaver.ca, "eu-west") || !trusts(west, again.ca, "eu-west") {
		t.Error("us-west does not trust just the new root")
	}
}

func TestAnAdmissionThatIsNotUsedIsWithdrawn(t *testing.T) {
	w := newWorld(t)
	w.join("us-west")
	revoked, forgotten := w.invite("eu-west"), w.invite("ap-south")
	for _, token := range []jointoken.Token{revoked, forgotten} {
		_, err := w.redeem(token, w.newcomer(token.Cluster))
		w.must(err)
		w.admitted(w.founder, token.Cluster, true)
	}
	_, err := w.tokens.Revoke(t.Context(), revoked.ID)
	w.must(err)
	w.round()
	w.admitted(w.founder, "eu-west", false)
	w.catchesUp(w.founder)
	w.admitted(w.founder, "ap-south", true)

	w.ahead.Add(int64(2 * time.Hour))
	w.round()
	w.admitted(w.founder, "ap-south", false)
	w.catchesUp(w.founder)
	w.admitted(w.founder, "us-west", true) // a member needs no record
	if left, err := w.tokens.List(t.Context()); err != nil || len(left) != 0 {
		t.Errorf("records left: %+v, %v", left, err)
	}
}

// mayNotList is a reader under a Role that lets it only get.
type mayNotList struct{ client.Reader }

func (mayNotList) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return apierrors.NewForbidden(corev1.Resource("secrets"), "", errors.New("no such right"))
}

func TestOnlyAFederationWithAdmissionsNeedsToListSecrets(t *testing.T) {
	w := newWorld(t)
	elected := make(chan struct{})
	close(elected)
	c := invite.NewController(invite.Deps{Client: kube, Reader: mayNotList{kube}, Engine: w.founder.Engine, Namespace: w.founder.namespace, Elected: elected})
	_, err := c.Reconcile(t.Context(), ctrl.Request{})
	w.must(err)
	w.join("eu-west")
	if _, err := c.Reconcile(t.Context(), ctrl.Request{}); !apierrors.IsForbidden(err) {
		t.Errorf("with an admission: %v", err)
	}
}
