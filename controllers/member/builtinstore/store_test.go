package builtinstore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testport"
)

func TestAnEnrolledClusterIsItselfAndNothingMore(t *testing.T) {
	r := newRig(t) // no round has run: authentication is still off
	key := must(pki.NewKey())
	enrol := func(commonName string) Enrolment {
		e, err := r.founder.Enrol(t.Context(), "eu-west", must(pki.NewRequest(key, commonName)))
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	first := enrol(admin.RootUser)
	cert := must(pki.ParseCertificate(first.Certificate))
	if cert.Subject.CommonName != "eu-west" || len(cert.DNSNames) > 0 || !slices.Equal(cert.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}) {
		t.Errorf("the certificate is for %s %v, with the usages %v", cert.Subject, cert.DNSNames, cert.ExtKeyUsage)
	}
	if diff := cmp.Diff(first, enrol("eu-west")); diff != "" {
		t.Errorf("the second answer differs:\n%s", diff)
	}
	west := r.cluster("eu-west")
	if err := Keep(t.Context(), kube, west.namespace, west.owner, key, first); err != nil {
		t.Fatal(err)
	}
	if !r.mayRead(west) {
		t.Error("it may not read")
	}
	if err := r.as(west, SecretClient).PutCredentials(t.Context(), "prod", "eu-west", admin.Credentials{}); !errors.Is(err, admin.ErrForbidden) {
		t.Errorf("writing what only root may: %v", err)
	}
	if got, want := r.founder.applied.users["eu-west"], (admin.Cluster{Federation: "prod", Name: "eu-west"}); got != want {
		t.Errorf("its rights are %+v", got)
	}
	if got := r.founder.applied.users["us-east"]; !got.Author || !got.Coordinator {
		t.Errorf("the founder's rights are %+v", got)
	}
}

func TestWhatCannotBeEnrolledIsRefused(t *testing.T) {
	r := newRig(t)
	good := must(pki.NewRequest(must(pki.NewKey()), "x"))
	for name, request := range map[federation.ClusterName][]byte{
		"root": good, "policy-store": good, "us-east": good, "EU/west": good,
		"empty": nil, "truncated": good[:len(good)/2], "certificate": r.ca.CertPEM, "long": bytes.Repeat(good, 20),
	} {
		if _, err := r.founder.Enrol(t.Context(), name, request); !errors.Is(err, ErrInvalidRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	other := r.cluster("other")
	if _, err := other.Enrol(t.Context(), "eu-west", good); !errors.Is(err, ErrAbsent) {
		t.Errorf("without a built-in store: %v", err)
	}
	if err := other.Remove(t.Context(), "eu-west"); err != nil {
		t.Errorf("removing without a built-in store: %v", err)
	}
	r.register()
	if _, err := r.founder.Enrol(t.Context(), "eu-west", good); err == nil || errors.Is(err, ErrInvalidRequest) || !strings.Contains(err.Error(), "no address yet") {
		t.Errorf("before the gateways have addresses: %v", err)
	}
}

func TestAnEmptyStoreGetsTheUsersThatAreStillEnrolled(t *testing.T) {
	r := newRig(t)
	stays, removed, forgotten := r.join("stays"), r.join("removed"), r.join("forgotten")
	for range 2 {
		if err := errors.Join(r.founder.Remove(t.Context(), "removed"), Forget(t.Context(), kube, r.founder.namespace, "forgotten")); err != nil {
			t.Fatal(err)
		}
	}
	if r.mayRead(removed) {
		t.Error("the removed cluster may still read")
	}
	r.stop()
	r.startEmpty()
	r.founder.reconcile(t)
	if got := []bool{r.mayRead(stays), r.mayRead(removed), r.mayRead(forgotten)}; !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("may read: %v, want only the first", got)
	}
}

func TestAStoreThatWentBackUnderItsOwnIDGetsItsUsersAgain(t *testing.T) {
	r := newRig(t)
	west := r.join("eu-west")
	if err := r.as(r.founder, SecretRoot).RemoveCluster(t.Context(), "prod", "eu-west"); err != nil { // as before it joined
		t.Fatal(err)
	}
	r.forgetRevocations()
	r.view.Store.Reason = "Rewound"
	r.founder.reconcile(t)
	controllertest.Await(t, "the enrolled cluster's user", func() bool { return r.mayRead(west) })
}

func TestACertificateIsRenewedThroughTheStore(t *testing.T) {
	r := newRig(t)
	west := r.join("eu-west")
	before := west.clientSecret(t)
	r.founder.reconcile(t)
	west.reconcile(t)
	if west.clientSecret(t).ResourceVersion != before.ResourceVersion {
		t.Error("a new certificate was replaced")
	}
	r.founder.now = func() time.Time { return time.Now().Add(renewAfter) }
	r.founder.reconcile(t)
	west.reconcile(t)
	after := west.clientSecret(t)
	if bytes.Equal(after.Data[keyCert], before.Data[keyCert]) || !bytes.Equal(after.Data[keyKey], before.Data[keyKey]) || !r.mayRead(west) {
		t.Error("want a new certificate for the same key, which the store accepts")
	}

	foreign := must(r.ca.Issue(pki.Subject{CommonName: "eu-west"}))
	if err := r.as(r.founder, SecretRoot).PutCredentials(t.Context(), "prod", "eu-west", admin.Credentials{Certificate: string(foreign.CertPEM)}); err != nil {
		t.Fatal(err)
	}
	west.reconcile(t)
	if west.clientSecret(t).ResourceVersion != after.ResourceVersion {
		t.Error("a certificate for another key has replaced the one that works")
	}
}

func TestEndpointsFollowTheGateways(t *testing.T) {
	r := newRig(t)
	west := r.join("eu-west")
	first, second, third := r.member.ListenClient, testport.Reserve(t), testport.Reserve(t)
	for _, step := range []struct{ registered, want []string }{
		{[]string{first, second}, []string{first, second}},
		{[]string{first}, []string{first, second}}, // a gateway restarts
		{nil, []string{first, second}},
		{[]string{first, third}, []string{first, third}},
	} {
		r.register(step.registered...)
		var want []string
		for _, a := range step.want {
			want = append(want, "https://"+a)
		}
		if got := west.reconcile(t).Endpoints; !slices.Equal(got, sorted(want)) {
			t.Errorf("with %v registered the endpoints are %v, want %v", step.registered, got, want)
		}
	}
	own := r.founder.reconcile(t)
	if !slices.Equal(own.Endpoints, []string{"https://" + first}) {
		t.Errorf("the founder's endpoints are %v, want its own member's Service", own.Endpoints)
	}
	peers := peersOf(t, r.as(west, SecretClient))
	if want := sorted([]string{"https://" + first, "https://" + third}); !slices.Equal(peers[0].URLs, want) {
		t.Errorf("the member's peer URLs are %v, want %v", peers[0].URLs, want)
	}
}

func TestNoMemberIsAddedForAListThatCannotWork(t *testing.T) {
	r := newRig(t)
	r.join("eu-west")
	for members, want := range map[string]string{"typo eu-west": "typo is to vote, but has not joined", "eu-west": "eu-west has no gateway address"} {
		if err := r.founder.ensureConfigMap(t.Context(), Name, nil, map[string]string{"MEMBERS": members}); err != nil {
			t.Fatal(err)
		}
		status := r.founder.reconcile(t)
		if peers := peersOf(t, r.as(r.founder, SecretRoot)); len(peers) != 1 || !strings.Contains(status.Waiting, want) {
			t.Errorf("%s: %d members, waiting for %q; want one, and %q", members, len(peers), status.Waiting, want)
		}
	}
}

func TestALearnerThatIsNoLongerWantedIsRemoved(t *testing.T) {
	r := newRig(t)
	r.join("eu-west")
	r.view.Members = append(r.view.Members, engineMember("eu-west", testport.Reserve(t)))
	for _, step := range []struct {
		members string
		peers   int
	}{{"eu-west", 2}, {"eu-west", 2}, {"", 1}} {
		if err := r.founder.ensureConfigMap(t.Context(), Name, nil, map[string]string{"MEMBERS": step.members}); err != nil {
			t.Fatal(err)
		}
		status := r.founder.reconcile(t)
		if peers := peersOf(t, r.as(r.founder, SecretRoot)); len(peers) != step.peers || len(status.Voters()) != 1 {
			t.Errorf("with the members %q the store has %+v: %s", step.members, peers, status.Waiting)
		}
	}
}

func TestPurgeDeletesOnlyTheStoresOwnObjects(t *testing.T) {
	r := newRig(t)
	r.join("eu-west")
	named := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: r.founder.namespace, Name: name}
	}
	users := &corev1.Secret{ObjectMeta: named(SecretServer)}
	controllertest.Create(t, kube, users)
	if err := Purge(t.Context(), kube, r.founder.namespace); err != nil {
		t.Fatal(err)
	}
	if controllertest.Exists(t, kube, &corev1.Secret{ObjectMeta: named(SecretCA)}) || controllertest.Exists(t, kube, &corev1.ConfigMap{ObjectMeta: named(ConfigMapEnrolments)}) {
		t.Error("the CA or the enrolments are still there")
	}
	if !controllertest.Exists(t, kube, users) {
		t.Error("the user's own Secret is gone")
	}
}

func TestTheWarningNamesTheRegionsThatTheStoreNeeds(t *testing.T) {
	for regions, want := range map[string]string{
		"": "", "a b c": "", "a a b b c": "",
		"a": "Without region a,", "a b": "Without region a or b,", "a a b": "Without region a,", "a learner learner": "has one member",
	} {
		var s Status
		for region := range strings.FieldsSeq(regions) {
			s.Members = append(s.Members, Member{Region: federation.Region(region), Learner: region == "learner"})
		}
		if got := s.Warning(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("members in %q: %q, want %q", regions, got, want)
		}
	}
}

func peersOf(t *testing.T, a *admin.Admin) []admin.Peer {
	t.Helper()
	m, err := a.Membership(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return m.Peers
}
