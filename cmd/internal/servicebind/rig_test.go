package servicebind_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	helm "helm.sh/helm/v4/pkg/kube"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/inspect"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/cmd/internal/serviceexport"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// The addresses of the pods of two releases, and of the gateway. Nothing dials them.
const (
	oldPod  = "10.1.0.1"
	newPod  = "10.1.0.2"
	gateway = "10.9.0.1"
	port    = 5432
)

var always = servicebind.Options{Always: true}

// rig is a namespace with a pod of each release, and the import db as controllers/service/serviceimport writes it.
type rig struct {
	*testing.T
	key  client.ObjectKey
	name federation.ServiceName
	// released is the manifest that Helm has applied last.
	released string
	// boundInGit says that the manifest has the binding, and no selector.
	boundInGit bool
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	return newSerialRig(t)
}

func newSerialRig(t *testing.T) *rig {
	namespace := controllertest.Namespace(t, kube, "shop")
	r := &rig{T: t, key: client.ObjectKey{Namespace: namespace, Name: "db"}, name: federation.ServiceName{Namespace: namespace, Name: "db"}}
	for release, address := range map[string]string{"old": oldPod, "new": newPod} {
		pod := &corev1.Pod{ObjectMeta: r.meta(release), Spec: corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{Name: "db", Image: "db"}}}}
		pod.Labels = map[string]string{"app": "db", release: "true"}
		controllertest.Create(t, kube, pod)
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: address, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
		r.must(kube.Status().Update(t.Context(), pod))
	}
	derived := serviceimport.DerivedName(r.name)
	for _, o := range []client.Object{
		&mcs.ServiceImport{ObjectMeta: r.meta("db"), Spec: mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Port: port, Protocol: corev1.ProtocolTCP}}}},
		&corev1.Service{ObjectMeta: r.meta(derived), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: port}}}},
		&discoveryv1.EndpointSlice{
			ObjectMeta: r.meta(derived + "-ipv4"), AddressType: discoveryv1.AddressTypeIPv4,
			Ports: []discoveryv1.EndpointPort{{Port: ptr.To[int32](20001)}}, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{gateway}}},
		},
	} {
		o.SetLabels(map[string]string{mcs.LabelServiceName: "db", api.LabelManagedBy: api.ManagedBy, discoveryv1.LabelServiceName: derived, discoveryv1.LabelManagedBy: api.ManagedBy})
		controllertest.Create(t, kube, o)
	}
	return r
}

// newExported also has the Service db, which selects the old pod, and its export.
func newExported(t *testing.T) *rig {
	r := newRig(t)
	controllertest.Create(t, kube, r.selecting("db", "old"))
	r.export()
	r.awaitCalls(oldPod, oldPod)
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: r.key.Namespace, Name: name}
}

func (r *rig) selecting(name, release string) *corev1.Service {
	return &corev1.Service{ObjectMeta: r.meta(name), Spec: corev1.ServiceSpec{
		Selector: map[string]string{"app": "db", release: "true"}, Ports: []corev1.ServicePort{{Port: port}},
	}}
}

func (r *rig) service() *corev1.Service {
	r.Helper()
	var s corev1.Service
	r.must(kube.Get(r.Context(), r.key, &s))
	return &s
}

func (r *rig) patch(o client.Object, patch string) {
	r.Helper()
	r.must(kube.Patch(r.Context(), o, client.RawPatch("application/merge-patch+json", []byte(patch))))
}

// fence gives the service an active cluster other than this one.
func (r *rig) fence() {
	r.Helper()
	r.patch(&mcs.ServiceImport{ObjectMeta: r.meta("db")}, fmt.Sprintf(`{"metadata":{"labels":{%q:"true"}}}`, api.LabelFenced))
	exported.fence(r.name)
}

func (r *rig) limited() context.Context {
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	r.Cleanup(cancel)
	return ctx
}

func (r *rig) export() {
	r.Helper()
	_, err := serviceexport.Export(r.limited(), kube, r.key, federation.HealthCheckSettings{})
	r.must(err)
}

func (r *rig) bind(o servicebind.Options) string {
	r.Helper()
	text, err := servicebind.Bind(r.limited(), kube, r.key, o)
	r.must(err)
	return text
}

func (r *rig) unbind(force bool) string {
	r.Helper()
	text, err := servicebind.Unbind(r.limited(), kube, r.key, force)
	r.must(err)
	return text
}

// refusesBind wants an error with all the texts, before any write.
func (r *rig) refusesBind(o servicebind.Options, says ...string) {
	r.Helper()
	_, err := servicebind.Bind(r.limited(), &interrupted{Client: kube}, r.key, o)
	r.refusal(err, says)
}

func (r *rig) refusesUnbind(force bool, says ...string) {
	r.Helper()
	_, err := servicebind.Unbind(r.limited(), &interrupted{Client: kube}, r.key, force)
	r.refusal(err, says)
}

func (r *rig) refusal(err error, says []string) {
	r.Helper()
	if err == nil || errors.Is(err, errInterrupted) || !hasAll(err.Error(), says) {
		r.Errorf("got %v, want a refusal with %q before any write", err, says)
	}
}

func hasAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// local is where kube-proxy sends the callers of db.
func (r *rig) local() string { return r.readyBehind("db") }

func (r *rig) readyBehind(service string) string {
	r.Helper()
	var list discoveryv1.EndpointSliceList
	r.must(kube.List(r.Context(), &list, client.InNamespace(r.key.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}))
	var ready []string
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				ready = append(ready, e.Addresses...)
			}
		}
	}
	slices.Sort(ready)
	return strings.Join(slices.Compact(ready), " ")
}

// awaitCalls waits until callers of db reach only local, and the gateways reach only behindGateways.
func (r *rig) awaitCalls(local, behindGateways string) {
	r.Helper()
	polltest.Eventually(r, time.Minute, func() string {
		_, ready := exported.of(r.name)
		if got, pods := r.local(), strings.ReplaceAll(strings.Join(ready, " "), fmt.Sprint(":", port), ""); got != local || pods != behindGateways {
			return fmt.Sprintf("callers reach %q and gateways %q, want %q and %q", got, pods, local, behindGateways)
		}
		return ""
	})
}

// awaitBypasses waits until the export tells the policy of these bound Services, and of no unbound one.
func (r *rig) awaitBypasses(bound ...string) {
	r.Helper()
	r.awaitBypassesBut("", false, bound)
}

// awaitBypassingServices is awaitBypasses without the entry that stands for earlier connections, and with or without the unbound Service.
func (r *rig) awaitBypassingServices(unbound bool, bound ...string) {
	r.Helper()
	r.awaitBypassesBut(serviceimport.DerivedName(r.name), unbound, bound)
}

func (r *rig) awaitBypassesBut(ignored string, unbound bool, bound []string) {
	r.Helper()
	polltest.Eventually(r, time.Minute, func() string {
		if x, _ := exported.of(r.name); !x.Fence.IsSet() || x.Properties.UnboundBypass != unbound ||
			!slices.Equal(slices.DeleteFunc(slices.Clone(x.Properties.BoundBypasses), func(name string) bool { return name == ignored }), bound) {
			return fmt.Sprintf("the export has %v and %+v, want %t and %q", x.Fence, x.Properties, unbound, bound)
		}
		return ""
	})
}

func (r *rig) awaitEvent(reason, says string) {
	r.Helper()
	polltest.Await(r, fmt.Sprintf("the event %s with %q", reason, says), func() bool {
		var list eventsv1.EventList
		r.must(kube.List(r.Context(), &list, client.InNamespace(r.key.Namespace)))
		return slices.ContainsFunc(list.Items, func(e eventsv1.Event) bool {
			return e.Regarding.Kind == "Service" && e.Regarding.Name == "db" && e.Reason == reason && strings.Contains(e.Note, says)
		})
	})
}

// checks wants `causewayctl check` to have one result on the binding of db, with that status and all the texts.
func (r *rig) checks(status check.Status, says ...string) check.Result {
	r.Helper()
	got := r.results("binding")
	if len(got) != 1 || got[0].Status != status || !hasAll(got[0].Message+" "+got[0].Fix, says) {
		r.Fatalf("check says %+v, want %s with %q", got, status, says)
	}
	return got[0]
}

// results are those of one check of `causewayctl check` on db.
func (r *rig) results(name string) []check.Result {
	r.Helper()
	cluster, err := inspect.New(inspect.Deps{
		APIServer: server.Config, Namespace: "default", Admin: func(string, string) *adminapi.Client { return adminapi.NewClient("none", url.URL{}, nil) },
		DNS: func(context.Context) ([]clusterdns.Finding, error) { return nil, nil },
	})
	r.must(err)
	facts, err := cluster.Gather(r.Context(), inspect.Options{})
	r.must(errors.Join(err, facts.Bindings.Err))
	facts.Federations.Value = make([]api.MeshFederation, 1)
	facts.Bindings.Value = slices.DeleteFunc(facts.Bindings.Value, func(b check.Binding) bool { return client.ObjectKeyFromObject(b.Service) != r.key })
	facts.Direct = slices.DeleteFunc(facts.Direct, func(s *corev1.Service) bool { return s.Namespace != r.key.Namespace })
	var got []check.Result
	for _, group := range check.Judge(facts).Groups {
		got = append(got, slices.DeleteFunc(group.Results, func(one check.Result) bool { return one.Check != name })...)
	}
	return got
}

// manifest is the Service db of a release, as Git has it.
func (r *rig) manifest(release string) string {
	if r.boundInGit {
		return r.boundManifest(release)
	}
	return fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: db, namespace: %s}\nspec: {selector: {app: db, %s: \"true\"}, ports: [{port: %d}]}\n", r.key.Namespace, release, port)
}

func (r *rig) kubectl(manifest string, args ...string) error {
	path, err := exec.LookPath("kubectl")
	if err != nil {
		if path, err = controllertest.Asset("kubectl"); err != nil {
			return err
		}
	}
	cmd := exec.CommandContext(r.Context(), path, append(args, "--kubeconfig", kubeconfig, "--validate=false", "--filename", "-")...)
	cmd.Stdin = strings.NewReader(manifest)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// helmUpgrade is the step of `helm upgrade --install --server-side=false` that writes, as in Helm 3.
func (r *rig) helmUpgrade(release string) error {
	c := helm.New(&genericclioptions.ConfigFlags{KubeConfig: &kubeconfig, Namespace: &r.key.Namespace})
	last, err := c.Build(strings.NewReader(r.released), false)
	r.must(err)
	r.released = r.manifest(release)
	next, err := c.Build(strings.NewReader(r.released), false)
	r.must(err)
	_, err = c.Update(last, next, helm.ClientUpdateOptionServerSideApply(false, false))
	return err
}

// syncs are the tools that apply a release's manifest. Flux, and Argo CD on request, force a server-side apply.
var syncs = map[string]func(r *rig, release string) error{
	"client-side": func(r *rig, release string) error { return r.kubectl(r.manifest(release), "apply") },
	"server-side": func(r *rig, release string) error {
		return r.kubectl(r.manifest(release), "apply", "--server-side", "--force-conflicts")
	},
	"Helm": (*rig).helmUpgrade,
}

var errInterrupted = errors.New("interrupted")

// interrupted is a client that fails after so many writes.
type interrupted struct {
	client.Client
	writes int
}

func (c *interrupted) write(do func() error) error {
	if c.writes == 0 {
		return errInterrupted
	}
	c.writes--
	return do()
}

func (c *interrupted) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	return c.write(func() error { return c.Client.Create(ctx, o, options...) })
}

func (c *interrupted) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.write(func() error { return c.Client.Patch(ctx, o, patch, options...) })
}

func (c *interrupted) Delete(ctx context.Context, o client.Object, options ...client.DeleteOption) error {
	return c.write(func() error { return c.Client.Delete(ctx, o, options...) })
}

// watchService has the changes of the Service db from now on.
func (r *rig) watchService() <-chan watch.Event {
	r.Helper()
	watcher, err := client.NewWithWatch(server.Config, client.Options{Scheme: controllertest.Scheme()})
	r.must(err)
	w, err := watcher.Watch(r.limited(), &corev1.ServiceList{}, client.InNamespace(r.key.Namespace), client.MatchingFields{"metadata.name": "db"},
		&client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: r.service().ResourceVersion}})
	r.must(err)
	r.Cleanup(w.Stop)
	return w.ResultChan()
}
