package builtinstore

import (
	"errors"
	"testing"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

func TestARemovedClusterLosesItsUserAndItsMemberForGood(t *testing.T) {
	r := newRig(t)
	stays, removed := r.join("us-west"), r.join("eu-west")
	root := r.as(r.founder, SecretRoot)
	r.view.Removed = map[federation.ClusterName]policystore.Removed{"eu-west": {}, "us-east": {}, "root": {}}
	if err := r.founder.Expel(t.Context()); err != nil {
		t.Fatal(err)
	}
	if r.mayRead(removed) || !r.mayRead(stays) {
		t.Fatalf("the removed cluster may read: %t, the other: %t", r.mayRead(removed), r.mayRead(stays))
	}

	// A restore brings the user back, and the founder's values still ask for a member there.
	r.view.Store.Reason = "Rewound"
	values := map[string]string{"ROLE": string(Founder), "ENDPOINT": "https://" + r.member.ListenClient, "MEMBERS": "eu-west"}
	err := errors.Join(
		root.AddCluster(t.Context(), admin.Cluster{Federation: "prod", Name: "eu-west"}), r.founder.ensureConfigMap(t.Context(), Name, nil, values),
	)
	if err != nil {
		t.Fatal(err)
	}
	r.forgetRevocations()
	controllertest.Await(t, "the user to be back", func() bool { return r.mayRead(removed) })
	if status := r.founder.reconcile(t); r.mayRead(removed) || status.Waiting != "" || len(peersOf(t, root)) != 1 {
		t.Errorf("the removed cluster may read: %t; status %+v", r.mayRead(removed), status)
	}
}
