package cleanup

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestTheHookRemovesTheForwardingIfItMayAndSaysSoIfNot(t *testing.T) {
	const (
		theirs = ".:53 {\n    kubernetes cluster.local\n}\n"
		ours   = "clusterset.local:53 {\n    # Managed by causewayctl dns.\n    forward . 192.0.2.1\n}\n"
	)
	server, err := controllertest.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	admin := server.Client
	config := rest.CopyConfig(server.Config)
	config.Impersonate.UserName = "system:serviceaccount:" + api.SystemNamespace + ":causeway-cleanup"
	hook, err := client.New(config, client.Options{Scheme: admin.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	corefile := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "coredns"}, Data: map[string]string{"Corefile": theirs + ours}}
	custom := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "coredns-custom", Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}},
		Data:       map[string]string{"causeway.server": ours},
	}
	for _, o := range []client.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}}, corefile, custom} {
		controllertest.Create(t, admin, o)
	}
	grant := func(inKubeSystem bool) {
		for _, o := range rights(t) {
			if (o.GetNamespace() == metav1.NamespaceSystem) == inKubeSystem {
				controllertest.Create(t, admin, o)
			}
		}
	}
	// The API server takes a moment to honour a new role.
	says := func(words string) func() bool {
		return func() bool {
			var said strings.Builder
			err := Run(t.Context(), hook, Config{Say: func(format string, args ...any) { fmt.Fprintf(&said, format, args...) }})
			return err == nil && strings.Contains(said.String(), words)
		}
	}

	grant(false)
	controllertest.Await(t, "a clean-up that names the remedy", says("run `causewayctl dns remove`"))
	grant(true)
	controllertest.Await(t, "a clean-up that removes the forwarding", says("removing the forwarding"))
	if !controllertest.Exists(t, admin, corefile) || corefile.Data["Corefile"] != theirs {
		t.Errorf("the Corefile is now:\n%s", corefile.Data["Corefile"])
	}
	if controllertest.Exists(t, admin, custom) {
		t.Errorf("coredns-custom is left with %v", custom.Data)
	}
}
