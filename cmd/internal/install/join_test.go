package install_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// invitation is a token for the cluster "second" in the region of a usable cluster's node.
func invitation(t *testing.T) jointoken.Token {
	t.Helper()
	ca, err := pki.NewAuthority("first")
	if err != nil {
		t.Fatal(err)
	}
	id, secret := jointoken.NewCredentials()
	return jointoken.Token{
		ID: id, Secret: secret, Expires: time.Now().Add(time.Hour), Federation: "prod", Cluster: "second", Region: "us-east", Jurisdiction: "US",
		Inviter: jointoken.Inviter{Cluster: "first", TrustDomain: "first.prod.causeway.internal", Addresses: []string{"127.0.0.1:1"}, Bundle: string(ca.CertPEM)},
	}
}

func (c *cluster) joinWith(token jointoken.Token, amend func(*install.Options)) func(*install.Cluster) (*install.Plan, error) {
	o := install.Options{DNS: install.DNSReload}
	if amend != nil {
		amend(&o)
	}
	o.ImageRepository = "causeway"
	return func(run *install.Cluster) (*install.Plan, error) { return install.PlanJoin(c.Context(), run, token, o) }
}

func TestJoinRefusesATokenThatDoesNotFitAndChangesNothing(t *testing.T) {
	c := usable(t)
	for says, amend := range map[string]func(*jointoken.Token){
		"the token expired at": func(token *jointoken.Token) { token.Expires = time.Now() },
		"`causewayctl token create --cluster second --region us-east` in first": func(token *jointoken.Token) { token.Region = "eu-west" },
		"give its URLs with --store-endpoints":                                  func(token *jointoken.Token) { token.ExternalStore = true },
	} {
		token := invitation(t)
		amend(&token)
		c.wantError(c.apply("dev", c.joinWith(token, nil)), "nothing was changed", says)
	}
	err := c.apply("dev", c.joinWith(invitation(t), func(o *install.Options) { o.ChartOptions = set("cluster.jurisdiction=EU") }))
	c.wantError(err, `cluster.jurisdiction is given as "EU", but the token fixes it as "US"`)
	c.wantNothingLeft()
}

func TestJoinWithoutRegionLabelsNeedsTheRegionConfirmed(t *testing.T) {
	c := bare(t)
	plan := func(region string) error {
		_, err := c.joinWith(invitation(t), func(o *install.Options) { o.DNS, o.Region = install.DNSSkip, region })(c.as("dev"))
		return err
	}
	c.wantError(plan(""), "no node has the label", "--region us-east")
	c.wantError(plan("mars"), `the token fixes it as "us-east"`)
	c.must(plan("us-east"))
}

func TestAJoinThatIsNotAdmittedLeavesNothing(t *testing.T) {
	c := usable(t)
	c.reports(report{ready: true, joined: api.ReasonTokenUsed})
	c.wantError(c.apply("dev", c.joinWith(invitation(t), nil)), "the token was refused (TokenUsed): the inviter's words")
	c.wantNothingLeft()
	c.reports(report{ready: true, joined: api.ReasonInviterUnreachable})
	c.wantError(c.applyUntil("waiting for admission", c.joinWith(invitation(t), nil)), "the inviter was not reached in time: the inviter's words")
	c.wantNothingLeft()
	if c.corefile() != corefile {
		t.Errorf("the Corefile was changed:\n%s", c.corefile())
	}
}

func TestAnInterruptedJoinContinuesWithANewTokenAndAMemberIsNeverRemoved(t *testing.T) {
	c := usable(t)
	first, second := invitation(t), invitation(t)
	c.wantError(c.applyUntil("applied the chart", c.joinWith(first, func(o *install.Options) { o.Expose = "Outbound" })), "timed out")
	run := c.as("dev")
	plan, err := c.joinWith(second, nil)(run)
	c.must(err)
	c.reports(report{ready: true, joined: api.ReasonAdmitted})
	c.must(run.Apply(t.Context(), plan))
	f := c.federation()
	if f.Cluster.Jurisdiction != "US" || f.TrustDomain != string(second.TrustDomain()) || !strings.Contains(string(f.Gateway.Addresses[1].Address), ".invalid") {
		t.Errorf("the MeshFederation is %+v", f)
	}
	var secret corev1.Secret
	c.must(c.kube.Get(t.Context(), client.ObjectKey{Namespace: api.SystemNamespace, Name: f.Join.TokenSecretRef.Name}, &secret))
	if stored, err := jointoken.Parse(string(secret.Data[api.JoinTokenKey])); err != nil || stored.ID != second.ID {
		t.Errorf("the Secret holds %s, want %s: %v", stored, second, err)
	}
	second.Expires = time.Now()
	c.must(c.apply("dev", c.joinWith(second, nil)))
	first.Cluster = "third"
	c.wantError(c.apply("dev", c.joinWith(first, nil)), "cluster.name=second, not third")
	c.wantError(c.apply("dev", c.initWith(nil)), "joins a federation by a token")
	c.wantVoterKept()
	c.wantWithdrawn(federation.Amendment{Locate: &federation.Placement{Region: "london", Jurisdiction: "EU"}})
	c.wantWithdrawn(federation.Amendment{Revoke: []federation.Revocation{{Origin: "us-east", Namespace: "shop", Name: "Fence.db", Order: 1}}})
}

func TestARefusedTokenDoesNotRemoveAFormerMember(t *testing.T) {
	c := usable(t)
	members := []api.MemberStatus{{Name: "first"}, {Name: "second", Self: true}}
	c.reports(report{ready: true, joined: api.ReasonAdmitted, members: members})
	c.must(c.apply("dev", c.joinWith(invitation(t), nil)))
	c.reports(report{ready: true, joined: api.ReasonTokenUsed, members: members})
	c.await("the admission to be lost", func() bool {
		var f api.MeshFederation
		c.must(c.kube.Get(t.Context(), client.ObjectKey{Name: "prod"}, &f))
		return meta.IsStatusConditionFalse(f.Status.Conditions, api.ConditionJoined)
	})
	c.wantError(c.apply("dev", c.joinWith(invitation(t), nil)), "TokenUsed", "is kept, because this cluster has been a member")
	c.federation()
	c.deployment(api.SystemNamespace, "causeway-operator")
}

// slowMarking delays the request that marks one CRD for longer than an interrupted run would wait.
type slowMarking struct{ http.RoundTripper }

func (s slowMarking) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Content-Type") == string(types.MergePatchType) && strings.HasSuffix(r.URL.Path, "/drains."+api.GroupName) {
		time.Sleep(11 * time.Second)
	}
	return s.RoundTripper.RoundTrip(r)
}

func TestAJoinWaitsForASlowAPIServer(t *testing.T) {
	c := usable(t)
	c.reports(report{ready: true, joined: api.ReasonAdmitted})
	config := rest.CopyConfig(server.Config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return slowMarking{next} })
	run, err := install.New(config, "dev", func(string, ...any) {})
	c.must(err)
	plan, err := c.joinWith(invitation(t), nil)(run)
	c.must(err)
	c.must(run.Apply(t.Context(), plan))
}
