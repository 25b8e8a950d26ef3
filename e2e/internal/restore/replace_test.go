package restore_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

func TestALostMemberIsRestoredUnderItsName(t *testing.T) {
	all := newClusters(t, "us-east", "us-east", "eu-west", "eu-west", "spare", "eu-west")
	founder, member, spare := all[0], all[1], all[2]
	founder.install("init", "--federation=prod", "--set=exporters[0].namespace=shop", "--set=exporters[0].clusters={us-east}")
	member.join(founder, "--cluster=eu-west", "--jurisdiction=EU")
	founder.must(founder.kube.Patch(t.Context(), founder.federation(), client.RawPatch(types.MergePatchType,
		[]byte(`{"spec":{"exporters":[{"namespace":"shop","clusters":["us-east","eu-west"]}]}}`))))
	for _, c := range all {
		c.apply(shop)
	}
	member.exportsTo(founder, "of-the-old-one")
	founder.refuses("still runs", "token", "create", "--replace=eu-west")
	founder.refuses("--replace eu-west", "token", "create", "--cluster=eu-west")
	certs := member.mount(builtinstore.SecretClient)
	if err := founder.readsStore(certs); err != nil {
		t.Fatal(err)
	}

	member.lose()
	founder.await("the end of the member's lease", func() bool {
		_, err := founder.try(nil, "token", "create", "--replace=eu-west")
		return err == nil
	})
	spare.join(founder, "--replace=eu-west")

	if got := spare.federation().Spec.Cluster; got.Name != "eu-west" || got.Jurisdiction != "EU" {
		t.Errorf("the new cluster is %+v", got)
	}
	spare.exportsTo(founder, "of-the-new-one") // the list of exporters names it
	founder.exportsTo(spare, "of-the-founder")
	founder.await("the end of the old export", func() bool { return !founder.has("shop", "of-the-old-one", &mcs.ServiceImport{}) })
	founder.await("the new cluster's health", func() bool {
		return slices.ContainsFunc(founder.federation().Status.Members, func(m api.MemberStatus) bool { return m.Name == "eu-west" && m.Verdict == "Reachable" })
	})
	if err := founder.readsStore(certs); !errors.Is(err, admin.ErrForbidden) {
		t.Errorf("reading with the old cluster's certificate: %v", err)
	}

	t.Log("The old cluster comes back, and changes nothing.")
	member.startOperator()
	member.startGateway()
	member.await("the store's refusal", func() bool {
		c := meta.FindStatusCondition(member.federation().Status.Conditions, api.ConditionPolicyStoreReady)
		return c.Status == metav1.ConditionFalse && c.Reason == api.ReasonUntrusted
	})
	spare.exportsTo(founder, "beside-the-old-one")
}

// readsStore reads from the cluster's member of the store with the certificate in a directory.
func (c *cluster) readsStore(certs string) error {
	pair, err := tls.LoadX509KeyPair(filepath.Join(certs, "tls.crt"), filepath.Join(certs, "tls.key"))
	c.must(err)
	ca, err := os.ReadFile(filepath.Join(certs, "ca.crt"))
	c.must(err)
	trust := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: federation.StoreServerName("prod")}
	trust.RootCAs.AppendCertsFromPEM(ca)
	a, err := admin.Connect(c.Context(), admin.Config{Endpoints: []string{c.store}, TLS: trust})
	c.must(err)
	defer a.Close()
	_, err = a.Directory(c.Context(), "prod")
	return err
}
