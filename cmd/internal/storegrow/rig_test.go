package storegrow_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/cmd/internal/storegrow"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	federationcontroller "github.com/causeway-mesh/causeway/controllers/member/federation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
	"github.com/causeway-mesh/causeway/internal/testneed"
	"github.com/causeway-mesh/causeway/internal/testport"
)

const (
	namespace   = release.Namespace
	trustDomain = "mesh.example.org"
	// service is the member's address in the chart. Here it stands for a port on loopback.
	service = "causeway-store.causeway-system.svc:2379"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// cluster is a real API server with the real chart. This process runs what its kubelet would: the
// operator's controllers with the chart's rights, two gateways, and the store's member.
type cluster struct {
	storegrow.Cluster
	t        *testing.T
	name     federation.ClusterName
	api      *controllertest.APIServer
	member   ingress.Store
	gateways [2]string
	epoch    uint64

	engine *engine.Engine
	store  *builtinstore.Store
	// Each of these ends a process, and waits for that.
	stopOperator, stopMember func()
	stopGateway              [2]func()
}

// run calls f in the background. Its context ends with stop, or with the test.
func run(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// repeat calls f again and again, as controllers and kubelets do. These controllers have no cache, so each call costs
// the API server many requests.
func repeat(ctx context.Context, f func()) {
	for ctx.Err() == nil {
		f()
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// install starts a cluster for each name, which is also its region. The first is the founder.
func install(t *testing.T, names ...string) []*cluster {
	t.Helper()
	testneed.Require(t, testneed.Assets())
	all, errs := make([]*cluster, len(names)), make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		all[i] = &cluster{
			t: t, name: federation.ClusterName(name), gateways: [2]string{testport.Reserve(t), testport.Reserve(t)},
			member: ingress.Store{Client: testport.Reserve(t), Peer: testport.Reserve(t)},
		}
		wg.Go(func() { errs[i] = all[i].install(i == 0) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return all
}

func (c *cluster) install(founder bool) (err error) {
	if c.api, err = controllertest.Start(); err != nil {
		return err
	}
	c.t.Cleanup(func() { _ = c.api.Stop() })
	c.Cluster = storegrow.Cluster{Context: string(c.name), Kube: c.api.Client, Release: release.New(c.api.Config, "dev")}
	v := release.Values{}
	for path, value := range map[string]any{
		"federation.name": controllertest.Federation, "cluster.name": string(c.name), "cluster.region": string(c.name),
		"trustDomain": trustDomain, "image.repository": "causeway", "issuerRef.name": "none", "dns.enabled": false,
		"gateway.expose.type": "None", "gateway.expose.addresses": []any{c.gateways[0], c.gateways[1]},
	} {
		v.Set(path, value)
	}
	if founder {
		v.Set("store.enabled", true)
	} else {
		v.Set("join.tokenSecretName", "token")
	}
	ctx, isDefault := c.t.Context(), map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}
	return errors.Join(
		c.api.Client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}),
		c.api.Client.Create(ctx, &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "standard", Annotations: isDefault}, Provisioner: "example.org/disk"}),
		c.Release.Apply(ctx, v),
	)
}

func (c *cluster) startCertManager() {
	kubeconfig := filepath.Join(c.t.TempDir(), "kubeconfig")
	if err := c.api.WriteKubeconfig(kubeconfig); err != nil {
		c.t.Fatal(err)
	}
	binary := must(controllertest.Asset("cert-manager-controller"))
	run(c.t, func(ctx context.Context) {
		out, err := exec.CommandContext(ctx, binary, "--kubeconfig="+kubeconfig, "--namespace="+namespace).CombinedOutput() //nolint:gosec // of `make assets`
		if ctx.Err() == nil {
			c.t.Errorf("cert-manager has ended: %v\n%s", err, out)
		}
	})
}

// inCluster is a client as the operator has it. It does the work of the cluster's DNS by replacing the
// member's address, and hides the token, because the test enrols the clusters itself.
type inCluster struct {
	client.Client
	member string
}

func (c inCluster) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	err := c.Client.Get(ctx, key, o, options...)
	if m, ok := o.(*corev1.ConfigMap); ok && err == nil && key.Name == builtinstore.Name {
		m.Data["ENDPOINT"] = strings.Replace(m.Data["ENDPOINT"], service, c.member, 1)
	}
	return err
}

func (c inCluster) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := c.Client.List(ctx, list, options...)
	if all, ok := list.(*api.MeshFederationList); ok {
		for i := range all.Items {
			c.adapt(&all.Items[i].Spec)
		}
	}
	return err
}

func (c inCluster) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	err := c.Client.Patch(ctx, o, patch, options...)
	if f, ok := o.(*api.MeshFederation); ok {
		c.adapt(&f.Spec)
	}
	return err
}

func (c inCluster) adapt(spec *api.MeshFederationSpec) {
	spec.Join = nil
	for i, e := range spec.PolicyStore.Endpoints {
		spec.PolicyStore.Endpoints[i] = api.StoreEndpoint(strings.Replace(string(e), service, c.member, 1))
	}
}

// startOperator starts a leader that knows nothing but the cluster's objects.
func (c *cluster) startOperator() {
	config := rest.CopyConfig(c.api.Config)
	config.Impersonate.UserName = "system:serviceaccount:" + namespace + ":causeway-operator"
	kube := inCluster{must(client.New(config, client.Options{Scheme: controllertest.Scheme()})), c.member.Client}
	c.epoch++
	e, stopEngine := controllertest.NewEngine(c.t, c.epoch)
	store, elected := builtinstore.New(kube, kube, e, namespace, nil), make(chan struct{})
	close(elected)
	membership := federationcontroller.NewController(federationcontroller.Deps{Client: kube, Reader: kube, Events: &events.FakeRecorder{}, Engine: e, Namespace: namespace, Elected: elected})
	request := ctrl.Request{NamespacedName: client.ObjectKey{Name: controllertest.Federation}}
	stop := run(c.t, func(ctx context.Context) {
		var wg sync.WaitGroup
		wg.Go(func() { repeat(ctx, func() { _, _ = membership.Reconcile(ctx, request) }) })
		repeat(ctx, func() { _, _ = store.Reconcile(ctx, request) })
		wg.Wait()
	})
	c.engine, c.store, c.stopOperator = e, store, func() { stop(); stopEngine() }
}

// join does what redeeming a token does for the store.
func (c *cluster) join(founder *cluster) {
	c.t.Helper()
	ctx, key := c.t.Context(), must(pki.NewKey())
	var f api.MeshFederation
	enrolment, err := founder.store.Enrol(ctx, c.name, must(pki.NewRequest(key, string(c.name))))
	if err = errors.Join(err, c.api.Client.Get(ctx, client.ObjectKey{Name: controllertest.Federation}, &f)); err == nil {
		err = builtinstore.Keep(ctx, c.api.Client, namespace, &f, key, enrolment)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// startGateway starts or restarts a replica from a kept table: no operator ever feeds it. relays says
// whether its pod has the store's addresses.
func (c *cluster) startGateway(n int, relays bool) {
	if c.stopGateway[n] != nil {
		c.stopGateway[n]()
	}
	log, id := slog.New(slog.DiscardHandler), identity.ID{TrustDomain: trustDomain, Federation: controllertest.Federation, Cluster: c.name, Role: identity.RoleGateway}
	keeper := lasttable.New(c.t.TempDir(), lasttable.Owner{Federation: id.Federation, Cluster: c.name, TrustDomain: trustDomain}, log)
	keeper.Save(table.Table{Self: c.name, Federation: id.Federation, Version: table.Version{Epoch: 1, Feeder: "op-1", Sequence: 1}})
	run(c.t, keeper.Run)()
	cfg := gateway.DefaultConfig()
	cfg.Instance, cfg.Cluster, cfg.Federation, cfg.Drain = "gateway", c.name, id.Federation, 0
	cfg.Advertise, cfg.Local, cfg.Operators = c.gateways[n], netip.MustParseAddr("127.0.0.1"), []string{testport.Reserve(c.t)}
	if relays {
		cfg.Store = c.member
	}
	g := must(gateway.New(cfg, gateway.Deps{
		Identity: identitytest.NewCA(c.t, trustDomain).Source(id), Listener: must(net.Listen("tcp", c.gateways[n])),
		Log: log, Metrics: prometheus.NewRegistry(), Last: keeper,
	}))
	c.stopGateway[n] = run(c.t, func(ctx context.Context) {
		if err := g.Run(ctx); err != nil {
			c.t.Errorf("gateway %d of %s: %v", n, c.name, err)
		}
	})
}

// startMember runs the StatefulSet's pod on a new volume, once it and all that it needs exist, and again
// if it ends. It returns where it keeps the last error.
func (c *cluster) startMember() *atomic.Pointer[string] {
	volume, certs, failure := c.t.TempDir(), c.t.TempDir(), &atomic.Pointer[string]{}
	failure.Store(new(""))
	c.stopMember = run(c.t, func(ctx context.Context) {
		repeat(ctx, func() {
			cfg, err := c.memberConfig(ctx, volume, certs)
			if err != nil {
				return
			}
			member, err := server.New(cfg, server.Deps{})
			if err == nil {
				err = member.Run(ctx)
			}
			if err != nil && *failure.Swap(new(err.Error())) != err.Error() {
				c.t.Logf("the member in %s: %v", c.name, err)
			}
		})
	})
	return failure
}

// memberConfig mounts the pod's Secret, and reads its arguments as `causeway-operator store` does.
func (c *cluster) memberConfig(ctx context.Context, volume, certs string) (server.Config, error) {
	get := func(name string, o client.Object) error {
		return c.api.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, o)
	}
	var set appsv1.StatefulSet
	var secret corev1.Secret
	if err := get(builtinstore.Name, &set); err != nil {
		return server.Config{}, err
	}
	pod, env := set.Spec.Template.Spec, map[string]string{}
	errs := []error{get(pod.Volumes[0].Secret.SecretName, &secret)}
	for name, data := range secret.Data {
		errs = append(errs, os.WriteFile(filepath.Join(certs, name), data, 0o600))
	}
	for _, from := range pod.Containers[0].EnvFrom {
		var m corev1.ConfigMap
		if err := get(from.ConfigMapRef.Name, &m); from.ConfigMapRef.Optional == nil || !*from.ConfigMapRef.Optional {
			errs = append(errs, err)
		}
		maps.Copy(env, m.Data)
	}
	for _, e := range pod.Containers[0].Env {
		env[e.Name] = e.Value
	}
	flags := map[string]string{}
	for _, arg := range pod.Containers[0].Args {
		for name, value := range env {
			arg = strings.ReplaceAll(arg, "$("+name+")", value)
		}
		name, value, _ := strings.Cut(arg, "=")
		flags[name] = strings.Replace(value, "/certs", certs, 1)
	}
	return server.Config{
		Name: flags["--name"], DataDir: volume, ListenClient: c.member.Client, ListenPeer: c.member.Peer,
		AdvertiseClient: flags["--advertise"], AdvertisePeer: flags["--advertise-peer"], Join: flags["--join"] == "true", InitialCluster: flags["--initial-cluster"],
		CertFile: flags["--cert-file"], KeyFile: flags["--key-file"], ClientCAFile: flags["--client-ca-file"],
	}.BuiltIn(env["CAUSEWAY_STORE_FEDERATION"]), errors.Join(errs...)
}

func (c *cluster) status() builtinstore.Status {
	return must(builtinstore.ReadStatus(c.t.Context(), c.Kube, namespace))
}

// write changes the cluster's registration, and waits until the reader has it from the store.
func (c *cluster) write(zone string, reader *cluster) {
	c.t.Helper()
	f := &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: controllertest.Federation}}
	if err := c.api.Client.Patch(c.t.Context(), f, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"cluster":{"zone":"`+zone+`"}}}`))); err != nil {
		c.t.Fatal(err)
	}
	reader.await("the write "+zone, func() bool {
		return slices.ContainsFunc(reader.engine.View().Members, func(m reconcile.MemberView) bool { return m.Name == c.name && string(m.Zone) == zone })
	})
}

// await tells the cluster's state if the wait is in vain.
func (c *cluster) await(what string, ok func() bool) {
	c.t.Helper()
	began := time.Now()
	defer func() {
		if c.t.Failed() {
			c.t.Logf("%s: %+v\n%+v", c.name, c.engine.View().Store, c.status())
		}
		c.t.Logf("%s in %s: %s", what, c.name, time.Since(began).Round(time.Millisecond))
	}()
	controllertest.Await(c.t, what+" in "+string(c.name), ok)
}
