package httproute

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// warnings are what kubectl would print.
type warnings struct{ text string }

func (w *warnings) HandleWarningHeader(_ int, _, text string) { w.text += text }

func TestAFilterIsWarnedOfExactlyIfItFailsItsRequests(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	apiserver, err := controllertest.Start(controllertest.GatewayAPI)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiserver.Stop() })
	said, config := new(warnings), rest.CopyConfig(apiserver.Config)
	config.WarningHandler, config.WarningHandlerWithContext = said, nil
	kube, err := client.New(config, client.Options{Scheme: controllertest.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	controllertest.Create(t, kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	controllertest.Apply(t, kube, "../../../config/rbac/routes.yaml")
	warned := func(route client.Object) bool {
		said.text = ""
		if err := kube.Create(t.Context(), route, client.DryRunAll); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(said.text, "status 500")
	}
	const extension = "{type: ExtensionRef, extensionRef: {group: a.example, kind: B, name: c}}"
	controllertest.Await(t, "the policy", func() bool { return warned(parse(t, grpcKind, "r", onOrders+"rules: [{filters: ["+extension+"]}]")) })
	if warned(parse(t, httpKind, "r", "parentRefs: [{name: edge}]\nrules: [{filters: ["+extension+"]}]")) {
		t.Error("a Gateway's route is warned of")
	}

	filters := []string{extension, "{type: URLRewrite, urlRewrite: {hostname: h}}"}
	for name := range strings.FieldsSeq("Host Tenant Causeway_Caller Content-Length transfer-encoding Trailer Expect Connection Close Keep-Alive Proxy-Connection TE Upgrade HTTP2-Settings") {
		for _, change := range []string{"set: [{name: NAME, value: 'h:80'}]", "set: [{name: NAME, value: a/b}]", "add: [{name: NAME, value: h}]", "remove: [NAME]"} {
			change = strings.Replace(change, "NAME", name, 1)
			filters = append(filters, "{type: RequestHeaderModifier, requestHeaderModifier: {"+change+"}}", "{type: ResponseHeaderModifier, responseHeaderModifier: {"+change+"}}")
		}
	}
	for _, filter := range filters {
		for _, rule := range []string{"filters: [" + filter + "]", "backendRefs: [{" + isImport + ", name: orders-read, port: 80, filters: [" + filter + "]}]"} {
			route := parse(t, httpKind, "r", onOrders+"rules: [{"+rule+"}, {}]")
			rules, _ := compiled(route)
			got := rules[portOf("orders", 80)][0]
			if fails := got.Invalid != "" || len(got.Backends) > 0 && got.Backends[0].Invalid != ""; warned(route) != fails {
				t.Errorf("%s: failing its requests is %t, but the API server says %q", rule, fails, said.text)
			}
		}
	}
}
