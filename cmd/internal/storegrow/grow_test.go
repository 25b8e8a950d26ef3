package storegrow_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/cmd/internal/storegrow"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

func (c *cluster) asRoot() *admin.Admin {
	c.t.Helper()
	var cfg admin.Config
	c.await("root's access", func() bool {
		var err error
		cfg, _, err = builtinstore.AsRoot(c.t.Context(), inCluster{c.api.Client, c.member.Client}, namespace)
		return err == nil
	})
	a, err := admin.Connect(c.t.Context(), cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = a.Close() })
	return a
}

// ownedByFlux sets or removes the labels of Flux's helm-controller. The HelmRelease has the cluster's name.
func (c *cluster) ownedByFlux(owned bool) {
	c.t.Helper()
	labels := `{"helm.toolkit.fluxcd.io/name": null, "helm.toolkit.fluxcd.io/namespace": null}`
	if owned {
		labels = fmt.Sprintf(`{"helm.toolkit.fluxcd.io/name": %q, "helm.toolkit.fluxcd.io/namespace": %q}`, c.name, namespace)
	}
	operator := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "causeway-operator"}}
	if err := c.api.Client.Patch(c.t.Context(), operator, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": `+labels+`}}`))); err != nil {
		c.t.Fatal(err)
	}
}

// grow runs the command, and interrupts it when it says until. It returns all that it has said.
func grow(t *testing.T, all []*cluster, until string) (said []string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	author := amend.Author{Ask: func(context.Context, string) (explain.Authority, error) {
		now, _ := all[0].engine.Authored()
		return now, nil
	}}
	err = storegrow.Run(ctx, all[0].Cluster, [2]storegrow.Cluster{all[1].Cluster, all[2].Cluster}, storegrow.Options{Author: author, Say: func(format string, args ...any) {
		said = append(said, fmt.Sprintf(format, args...))
		t.Log(said[len(said)-1])
		if until != "" && strings.Contains(said[len(said)-1], until) {
			cancel()
		}
	}})
	return said, err
}

func TestTheStoreIsFoundedGrowsAndSurvivesItsFounder(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	all := install(t, "us-east", "us-west", "eu-west")
	east, west, europe := all[0], all[1], all[2]
	registered := func(c *cluster) {
		c.await("the registration", func() bool { return controllertest.Registered(c.engine) })
	}

	t.Log("The founder needs nothing but the chart.")
	east.startCertManager()
	for _, c := range all {
		c.startOperator()
		c.startMember()
		c.startGateway(0, c == east)
		c.startGateway(1, c == east)
	}
	registered(east)
	root := east.asRoot()
	east.await("authentication", func() bool { status, err := root.Status(t.Context()); return err == nil && status.Auth })

	t.Log("Other clusters reach the store through either gateway.")
	for _, c := range all[1:] {
		c.join(east)
		registered(c)
	}
	for _, c := range all {
		c.await("the warning", func() bool { return strings.Contains(c.engine.View().Status().Store.Warning, "Without region us-east") })
	}
	for n := range east.gateways {
		east.stopGateway[n]()
		west.write(fmt.Sprintf("without-gateway-%d", n), europe)
		east.startGateway(n, true)
	}

	t.Log("Releases that Flux owns stop the command before it changes any, until they have the values that it prints.")
	east.ownedByFlux(true)
	europe.ownedByFlux(true)
	said, err := grow(t, all, "")
	for _, want := range []string{"HelmRelease causeway-system/us-east", "members:\n      - us-west\n      - eu-west\n", "HelmRelease causeway-system/eu-west", "store:\n      enabled: true\n      join: true\n\n"} {
		if err == nil || !strings.Contains(err.Error(), want) || len(said) > 0 {
			t.Fatalf("got %v after %q, want a refusal with %q", err, said, want)
		}
	}
	east.ownedByFlux(false)
	europe.ownedByFlux(false)
	if err := europe.Release.Change(t.Context(), release.Values{"store": map[string]any{"enabled": true, "join": true}}); err != nil {
		t.Fatal(err)
	}
	europe.ownedByFlux(true)

	t.Log("No learner gets a vote while one cannot be reached.")
	west.startGateway(0, true)
	west.startGateway(1, true)
	if _, err := grow(t, all, "eu-west is not reached through its gateways"); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want it interrupted", err)
	}
	if s := east.status(); len(s.Members) != 3 || len(s.Voters()) != 1 {
		t.Fatalf("the members are %+v, want two learners", s.Members)
	}
	west.write("with-learners", europe)

	t.Log("The command goes on where it was interrupted.")
	europe.startGateway(0, true)
	europe.startGateway(1, true)
	if _, err := grow(t, all, ""); err != nil {
		t.Fatal(err)
	}
	if said, err := grow(t, all, ""); err != nil || len(said) != 1 {
		t.Errorf("once more it says %q, %v; want only the result", said, err)
	}
	for _, c := range all[1:] {
		if controllertest.Exists(t, c.api.Client, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: builtinstore.SecretCA}}) {
			t.Errorf("%s has the CA's key", c.name)
		}
		c.await("the end of the warning", func() bool { s := c.engine.View().Store; return s.Connected && s.Warning == "" })
	}

	t.Log("The store goes on without the founder, also for an operator that starts.")
	for _, stop := range []func(){east.stopGateway[0], east.stopGateway[1], east.stopOperator, east.stopMember, europe.stopOperator} {
		stop()
	}
	europe.startOperator()
	west.write("without-the-founder", europe)
	europe.write("without-the-founder", west)

	t.Log("The founder returns with an empty volume. It founds no second store, and joins once its old member is removed.")
	east.startGateway(0, true)
	east.startGateway(1, true)
	east.startOperator()
	failure := east.startMember()
	east.await("the empty member's refusal", func() bool { return strings.Contains(*failure.Load(), "store remove-member us-east") })
	root = east.asRoot()
	var before admin.Membership
	east.await("the list of members", func() bool {
		var err error
		before, err = root.Membership(t.Context())
		return err == nil
	})
	old, _ := before.Named("us-east")
	east.await("the removal", func() bool { return root.RemoveMember(t.Context(), "us-east") == nil })
	east.await("the new member's vote", func() bool {
		now, err := root.Membership(t.Context())
		own, runs := now.Named("us-east")
		return err == nil && now.StoreID == before.StoreID && runs && own.ID != old.ID && !own.Learner
	})
	east.write("returned", west)
}
