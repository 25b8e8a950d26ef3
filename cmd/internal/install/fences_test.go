package install_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// lastSaved is a policystore.Memory that starts empty.
type lastSaved struct{ data atomic.Value }

func (*lastSaved) Recall(context.Context) ([]byte, time.Time, error) { return nil, time.Time{}, nil }

func (m *lastSaved) Keep(_ context.Context, data []byte, _ time.Time) error {
	if data != nil {
		m.data.Store(data)
	}
	return nil
}

// savedCopy is what us-east saves of a real store, in which us-west has a gateway, and us-east has published policies.
func (c *cluster) savedCopy(gateway string, policies ...federation.Policy) (data []byte) {
	c.Helper()
	store, kept := controllertest.NewStore(c), &lastSaved{}
	c.must(store.Member("us-west", "w").Register(c.Context(), federation.Member{
		Name: "us-west", Region: "us-west", TrustDomain: "mesh.example.org", InstanceID: "w", Gateways: []federation.GatewayAddress{{Instance: "g", Address: gateway}},
	}))
	author := store.Member("us-east", "lost")
	for _, p := range policies {
		_, err := author.PutPolicy(c.Context(), p)
		c.must(err)
	}
	pair, err := tls.X509KeyPair(store.CA, store.KeyPEM)
	c.must(err)
	cfg := policystore.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Endpoints, cfg.Unsealed = "prod", "us-east", []string{store.Endpoint()}, true
	cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	cfg.TLS.RootCAs.AddCert(pair.Leaf)
	reader, err := policystore.New(cfg, policystore.Deps{Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Memory: kept})
	c.must(err)
	ctx, stop := context.WithCancel(c.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = reader.Run(ctx) })
	defer running.Wait()
	defer stop()
	c.await("the saved copy", func() bool { data, _ = kept.data.Load().([]byte); return data != nil })
	return data
}

func published(name string, generation int64, active federation.Active) federation.Policy {
	p := federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "default", Name: name}}
	p.Generation, p.Targets, p.Active = generation, []federation.ServiceName{{Namespace: "default", Name: name}}, active
	if active.IsSet() {
		p.Active.Lease = 10 * time.Second
	}
	return p
}

// growSince makes a backup's store answer at the gateway of us-west, which wants a client certificate as etcd does.
func (c *cluster) growSince(b *backup.Backup) {
	c.Helper()
	ca, err := pki.NewAuthority("store")
	c.must(err)
	issued, err := ca.Issue(pki.Subject{DNSNames: []string{federation.StoreServerName("prod")}})
	c.must(err)
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	c.must(err)
	member := httptest.NewUnstartedServer(http.NotFoundHandler())
	member.EnableHTTP2, member.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	member.TLS = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	member.StartTLS()
	c.Cleanup(member.Close)
	b.SavedCopy = c.savedCopy(member.Listener.Addr().String())
	if err := b.CheckStoreGone(c.Context()); err != nil {
		c.Errorf("a store under another CA counts as the backup's: %v", err)
	}
	b.State = append(b.State, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": builtinstore.SecretCA},
		"data": map[string]any{"tls.crt": base64.StdEncoding.EncodeToString(ca.CertPEM)},
	}})
}

// addFences gives a backup policies whose specs are and are not in force, and a saved copy that also has others.
func (c *cluster) addFences(b *backup.Backup, others ...federation.Policy) {
	c.Helper()
	object := func(name, generation, active string) string {
		return `{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: default, name: ` + name + `, generation: ` + generation + `},
  spec: {targetRefs: [{name: ` + name + `}], maxRecordAge: 5m, active: {lease: 10s, ` + active + `}}}`
	}
	b.Objects = append(b.Objects, c.lostFounder(
		object("open", "1", "cluster: us-east"),
		object("refused", "2", "cluster: eu-west, promotion: 2"),
		object("stale", "3", "cluster: us-east, promotion: 1"),
		object("superseded", "1", "cluster: us-east"),
	).Objects...)
	open, stale := published("open", 1, federation.Active{Cluster: "us-east"}), published("stale", 2, federation.Active{Cluster: "us-west", Promotion: 2})
	open.MaxRecordAge = 5 * time.Minute
	stale.Rollout = &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{"us-west"}}}, Bake: time.Minute, MaxErrors: federation.Measure{Known: true, PerMille: 5}}
	b.SavedCopy = c.savedCopy(testport.Reserve(c), append(others, open, stale, published("refused", 1, federation.Active{Cluster: "us-east", Promotion: 1}))...)
}

// wantFencesPaused checks a restore of a backup from addFences.
func (c *cluster) wantFencesPaused(b *backup.Backup) {
	c.Helper()
	c.wantRestored()

	c.Log("A sync ends the pause, and the restore is repeated.")
	synced := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "open"}}
	controllertest.Exists(c, c.kube, synced)
	synced.Spec.Active.Paused = false
	c.must(c.kube.Update(c.Context(), synced))
	c.must(b.Put(c.Context(), c.kube))
	c.wantRestored()

	r, err := b.Restoration()
	c.must(err)
	for _, want := range []string{"promote default/stale --to CLUSTER   # was us-west\n", "default/open --to CLUSTER   # was us-east\n", "not restored: [default/superseded]"} {
		if !strings.Contains(r.Advice(), want) {
			c.Errorf("the advice lacks %q: %s", want, r.Advice())
		}
	}
}

// wantSoleVoterWarning needs a cluster whose saved copy has an active cluster.
func (c *cluster) wantSoleVoterWarning() {
	c.Helper()
	status := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: release.Namespace, Name: builtinstore.ConfigMapStatus}}
	controllertest.Create(c, c.kube, status)
	for members, warns := range map[string]bool{`{"cluster":"us-east"},{"cluster":"b","learner":true}`: true, `{"cluster":"us-east"},{"cluster":"b"},{"cluster":"c"}`: false} {
		status.Data, c.said = map[string]string{"status.json": `{"members":[` + members + `]}`}, nil
		c.must(c.kube.Update(c.Context(), status))
		_, err := install.PlanUpgrade(c.Context(), c.as("dev"), install.UpgradeOptions{})
		c.must(err)
		if said := strings.Join(c.said, "\n"); strings.Contains(said, "one voter, in us-east") != warns {
			c.Errorf("with the members %s it says %q", members, said)
		}
	}
}

// wantRestored checks the objects, and that the operator will find each of them published as it is.
func (c *cluster) wantRestored() {
	c.Helper()
	var list api.RoutingPolicyList
	c.must(c.kube.List(c.Context(), &list))
	data, _, err := memory.New(c.kube, release.Namespace).Recall(c.Context())
	c.must(err)
	saved, err := policystore.ReadSavedCopy(data)
	c.must(err)
	got := map[string]federation.Active{}
	for i := range list.Items {
		asked, err := policy.Wanted("us-east", &list.Items[i])
		c.must(err)
		if !asked.Active.IsSet() {
			continue
		}
		got[asked.ID.Name] = asked.Active
		for _, p := range saved.Policies {
			if p.ID == asked.ID && (!p.Same(asked.PolicyVersion) || !cmp.Equal(p.Rollout, asked.Rollout) || asked.Generation < p.Observed) {
				c.Errorf("the object asks for %+v, and the saved copy has %+v", asked, p)
			}
		}
	}
	paused := func(cluster federation.ClusterName, promotion uint32) federation.Active {
		return federation.Active{Cluster: cluster, Lease: 10 * time.Second, Paused: true, Promotion: promotion}
	}
	if d := cmp.Diff(map[string]federation.Active{"open": paused("us-east", 1001), "refused": paused("us-east", 1001), "stale": paused("us-west", 1002)}, got); d != "" {
		c.Error(d)
	}
}

// wantVoterKept applies values from before `store grow` in a cluster that has joined.
func (c *cluster) wantVoterKept() {
	c.Helper()
	reapply := func(reason string) error {
		c.must(retry.RetryOnConflict(retry.DefaultRetry, func() error {
			var f api.MeshFederation
			c.must(c.kube.Get(c.Context(), client.ObjectKey{Name: "prod"}, &f))
			meta.SetStatusCondition(&f.Status.Conditions, metav1.Condition{Type: api.ConditionSafeToUninstall, Status: metav1.ConditionFalse, Reason: reason})
			return c.kube.Status().Update(c.Context(), &f)
		}))
		return c.apply("dev", func(run *install.Cluster) (*install.Plan, error) {
			return install.PlanUpgrade(c.Context(), run, install.UpgradeOptions{})
		})
	}
	c.wantError(reapply(api.ReasonStoreVoter), "runs a voting member", "store.join=true")
	c.must(reapply("Other"))
}

// wantWithdrawn interrupts a change of the charter that no operator answers.
func (c *cluster) wantWithdrawn(change federation.Amendment) {
	c.Helper()
	setFinalizers := func(list string) {
		patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"finalizers": `+list+`}}`))
		c.must(c.kube.Patch(c.Context(), &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: "prod"}}, patch))
	}
	setFinalizers(`["` + api.Finalizer + `"]`)
	defer setFinalizers("null")
	ctx, interrupt := context.WithCancel(c.Context())
	defer interrupt()
	requests := func() (n int) {
		var f api.MeshFederation
		c.must(c.kube.Get(c.Context(), client.ObjectKey{Name: "prod"}, &f))
		for key := range f.Annotations {
			if strings.HasPrefix(key, api.AnnotationAmendPrefix) {
				n++
			}
		}
		return n
	}
	author := amend.Author{Kube: c.kube, Ask: func(context.Context, string) (explain.Authority, error) { return explain.Authority{Current: true}, nil }}
	ended := make(chan error, 1)
	go func() {
		_, err := author.Amend(ctx, change)
		ended <- err
	}()
	c.await("the request", func() bool { return requests() == 1 })
	interrupt()
	if c.wantError(<-ended, "the request is withdrawn"); requests() != 0 {
		c.Error("the request stays, and would take effect at any later time")
	}
}
