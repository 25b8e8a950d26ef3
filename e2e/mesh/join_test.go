package mesh_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// TestTokens grows a federation by tokens alone: us-east founds it and runs the store, us-west joins,
// and then eu-west, which can only dial out. The parts run in order.
func TestTokens(t *testing.T) {
	besideOthers(t)
	s := &joinScene{scene: newSceneWith(t, func(m *mesh.Mesh) { m.Founder = "us-east" })}
	if !t.Run("a second cluster joins", s.secondJoins) {
		return
	}
	t.Run("token create refuses a taken name, and a cluster that is no author", s.createRefuses)
	t.Run("bad tokens are refused with their reasons", s.refusesTokens)
	if !t.Run("a third cluster joins, and exchanges traffic with the unedited second", s.thirdJoins) {
		return
	}
	t.Run("a cluster that only dials out gossips like the others", s.dialsOut)
	t.Run("a cluster leaves, and its name is invited again for another root", s.rejoins)
	t.Run("admissions survive a restart without the store", s.restartsWithoutStore)
	t.Run("a store that has lost its volume gets its users and admissions back", s.losesVolume)
	t.Run("no operator was refused anything by its API server", s.neverForbidden)
	t.Run("between clusters only TLS was seen", s.onlyTLS)
}

type joinScene struct {
	*scene
	// used and spare are tokens for us-west, of which it has redeemed the first.
	used, spare jointoken.Token
	// alsoOutbound only dials out, as eu-west does; empty is none.
	alsoOutbound string
}

func (s *joinScene) invite(t *testing.T, name string, args ...string) jointoken.Token {
	t.Helper()
	out, err := s.ctl(t, "us-east", append([]string{"token", "create", "--cluster", name}, args...)...)
	if err != nil {
		t.Fatalf("token create: %v\n%s", err, out)
	}
	token, err := jointoken.Parse(regexp.MustCompile(`causeway-join-\S+`).FindString(out))
	noError(t, err)
	return token
}

// present gives a cluster a token, under the name that the token is for, and waits for a reason of Joined.
func (s *joinScene) present(t *testing.T, cluster string, token jointoken.Token, reason, says string) {
	t.Helper()
	text, err := token.Encode()
	noError(t, err)
	spec := fmt.Sprintf("join: {tokenSecretRef: {name: join-%s}}", token.ID)
	if cluster == "eu-west" || cluster == s.alsoOutbound { // as the chart's gateway.expose.type Outbound
		spec += ", gateway: {addresses: [{instance: causeway-gateway-1, address: one.outbound-only.invalid.}, {instance: causeway-gateway-2, address: two.outbound-only.invalid.}]}"
	}
	noError(t, s.world.Clusters[cluster].Apply(t.Context(), fmt.Sprintf(
		"apiVersion: v1\nkind: Secret\nmetadata: {name: join-%s, namespace: %s}\nstringData: {token: \" %s\\r\\n\"}\n---\n%s",
		token.ID, mesh.Namespace, text, mesh.OwnFederation(string(token.Cluster), spec))))
	eventually(t, time.Minute, func() string {
		const joined = `.status.conditions[?(@.type=="Joined")]`
		got := s.kubectl(t, cluster, "get", "meshfederation", mesh.Federation, "-o", "jsonpath={"+joined+".reason}: {"+joined+".message}")
		if !strings.HasPrefix(got, reason+": ") || !strings.Contains(got, says) {
			return fmt.Sprintf("Joined in %s is %q, want %s and %q", cluster, got, reason, says)
		}
		return ""
	})
}

func (s *joinScene) joins(t *testing.T, cluster string, token jointoken.Token) {
	t.Helper()
	s.present(t, cluster, token, "Admitted", "us-east has admitted")
	noError(t, s.Await(t.Context(), s.world.Clusters[cluster], "meshfederation/"+mesh.Federation, "Ready"))
}

func (s *joinScene) secondJoins(t *testing.T) {
	s.used, s.spare = s.invite(t, "us-west", "--jurisdiction", "US"), s.invite(t, "us-west")
	s.joins(t, "us-west", s.used)
}

func (s *joinScene) createRefuses(t *testing.T) {
	for _, c := range []struct{ in, name, says string }{
		{"us-east", "us-west", "taken by a member"},
		{"us-west", "eu-west", "not an author"},
	} {
		eventually(t, 10*time.Second, func() string {
			if out, err := s.ctl(t, c.in, "token", "create", "--cluster", c.name); err == nil || !strings.Contains(out, c.says) {
				return fmt.Sprintf("token create for %s in %s: %v, want %q:\n%s", c.name, c.in, err, c.says, out)
			}
			return ""
		})
	}
}

func (s *joinScene) refusesTokens(t *testing.T) {
	expired, revoked, foreign := s.invite(t, "eu-west", "--ttl", "1s"), s.invite(t, "eu-west"), s.invite(t, "eu-west")
	if out, err := s.ctl(t, "us-east", "token", "revoke", revoked.ID); err != nil {
		t.Errorf("token revoke: %v\n%s", err, out)
	}
	foreign.Federation = "staging"
	t.Run("used", func(t *testing.T) { s.present(t, "eu-west", s.used, "TokenUsed", s.used.ID) })
	t.Run("taken", func(t *testing.T) { s.present(t, "eu-west", s.spare, "NameTaken", "us-west is taken") })
	s.kubectl(t, "eu-west", "delete", "meshfederation", mesh.Federation, "--timeout=20s")
	t.Run("revoked", func(t *testing.T) { s.present(t, "eu-west", revoked, "TokenUnknown", "was revoked") })
	t.Run("expired", func(t *testing.T) { s.present(t, "eu-west", expired, "TokenExpired", expired.ID) })
	t.Run("foreign", func(t *testing.T) { s.present(t, "eu-west", foreign, "TokenInvalid", `"staging"`) })
	list, err := s.ctl(t, "us-east", "token", "list")
	for id, state := range map[string]string{s.used.ID: "Used", s.spare.ID: "Open", revoked.ID: "Revoked", expired.ID: "Expired"} {
		if err != nil || !regexp.MustCompile(id+`.* `+state+` `).MatchString(list) {
			t.Errorf("token list does not show %s as %s: %v\n%s", id, state, err, list)
		}
	}
}

// serves makes one cluster the only exporter of the shop, under a residency rule that only the locations
// in the admissions satisfy, and waits until it answers the other's client.
func (s *joinScene) serves(t *testing.T, server, caller string) {
	t.Helper()
	s.kubectl(t, caller, "-n", "shop", "delete", "serviceexport", "checkout", "--ignore-not-found")
	noError(t, s.world.Clusters[server].Apply(t.Context(), `apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: checkout, namespace: shop, annotations: {federation.causeway.dev/allowed-jurisdictions: "US,EU"}}
`))
	client := mesh.NewClient(s.world.Clusters[caller], "shop", "checkout")
	go client.Run(t.Context())
	noError(t, client.AwaitServedBy(t.Context(), server, time.Minute))
}

func (s *joinScene) thirdJoins(t *testing.T) {
	s.joins(t, "eu-west", s.invite(t, "eu-west", "--jurisdiction", "EU"))
	for _, name := range []string{"us-west", "eu-west"} {
		noError(t, s.ApplyShop(t.Context(), s.world.Clusters[name]))
	}
	noError(t, s.StartShop(t.Context(), "us-west", "eu-west"))
	s.serves(t, "us-west", "eu-west")
	s.serves(t, "eu-west", "us-west")
	if got := s.kubectl(t, "us-west", "get", "meshfederation", mesh.Federation, "-o", "jsonpath={.metadata.generation}"); got != "1" {
		t.Errorf("the MeshFederation of us-west has generation %s: it was edited", got)
	}
}

// dialsOut wants every verdict to be Reachable, and to stay so for longer than gossip takes to suspect.
func (s *joinScene) dialsOut(t *testing.T) {
	var since time.Time
	eventually(t, 40*time.Second, func() string {
		for name := range s.world.Clusters {
			got := s.kubectl(t, name, "get", "meshfederation", mesh.Federation, "-o", `jsonpath={.status.conditions[?(@.type=="GossipReady")].reason} {.status.members[*].verdict}`)
			if got != "Joined Reachable Reachable Reachable" {
				since = time.Time{}
				return name + " has " + got + ": " + s.kubectl(t, name, "get", "meshfederation", mesh.Federation, "-o", "jsonpath={.status.members[*].cause}")
			}
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) < 6*time.Second {
			return "the verdicts do not last"
		}
		return ""
	})
}

func (s *joinScene) rejoins(t *testing.T) {
	if out, err := s.ctl(t, "eu-west", "uninstall"); err != nil {
		t.Fatalf("uninstall: %v\n%s", err, out)
	}
	eventually(t, 30*time.Second, func() string {
		for _, object := range [][2]string{{"us-east", "causeway-store-enrolments"}, {"us-west", "causeway-admissions"}} {
			if data := s.kubectl(t, object[0], "-n", mesh.Namespace, "get", "configmap", object[1], "-o", "jsonpath={.data}"); strings.Contains(data, "eu-west") {
				return fmt.Sprintf("ConfigMap %s of %s still has eu-west", object[1], object[0])
			}
		}
		return ""
	})
	noError(t, s.NewRoot(t.Context(), s.world.Clusters["eu-west"]))
	s.joins(t, "eu-west", s.invite(t, "eu-west", "--jurisdiction", "EU"))
	s.serves(t, "eu-west", "us-west")
}

// restartsWithoutStore replaces all of us-west's processes. Its gateways keep nothing on disk, so they
// get the bundles from an operator that cannot read the store.
func (s *joinScene) restartsWithoutStore(t *testing.T) {
	west := s.world.Clusters["us-west"]
	saved := func() string {
		return s.kubectl(t, "us-west", "-n", mesh.Namespace, "get", "configmap", "causeway-known", "-o", "jsonpath={.data.sha256}")
	}
	before := saved()
	s.kubectl(t, "eu-west", "-n", "shop", "label", "serviceexport", "checkout", "last=change")
	eventually(t, 30*time.Second, func() string {
		if saved() == before {
			return "us-west has not saved its copy of the store"
		}
		return ""
	})
	s.Store.Kill()
	for n := range mesh.Replicas {
		noError(t, s.Operators["us-west"][n].Delete(t.Context()))
		s.Gateways["us-west"][n].Process.Kill()
	}
	for n := 1; n <= mesh.Replicas; n++ {
		noError(t, s.StartOperator(t.Context(), west, n))
		noError(t, s.ReplaceGateway(t.Context(), west, n))
	}
	s.serves(t, "eu-west", "us-west")
}

// losesVolume follows the first row of "Repair it" in docs/reference/policy-store.md.
func (s *joinScene) losesVolume(t *testing.T) {
	east := s.world.Clusters["us-east"]
	s.Store.Kill()
	noError(t, s.StartBuiltinMember(t.Context(), east, "empty"))
	s.awaitReason(t, "us-east", "PolicyStoreReady", "Rewound")
	if out, err := s.ctl(t, "us-east", append([]string{"store", "accept", "--federation", mesh.Federation}, s.BuiltinRoot(east)...)...); err != nil {
		t.Fatalf("store accept: %v\n%s", err, out)
	}
	for name := range s.world.Clusters {
		s.awaitReason(t, name, "PolicyStoreReady", "Connected")
	}
	s.serves(t, "us-west", "eu-west")
	eventually(t, 90*time.Second, func() string {
		out, err := s.ctl(t, "us-east", append([]string{"store", "status"}, s.BuiltinRoot(east)...)...)
		for _, want := range []string{"authentication on", `members +eu-west`, `credentials +eu-west`, `admissions +us-east +2`} {
			if err != nil || !regexp.MustCompile(want).MatchString(out) {
				return fmt.Sprintf("store status: %v, want %q in:\n%s", err, want, out)
			}
		}
		return ""
	})
}
