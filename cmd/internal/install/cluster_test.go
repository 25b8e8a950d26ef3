package install_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// The tests share one API server with a real namespace controller, and run one after another. No
// pod runs: a test writes the status that the workloads and the operator would. The kind suite has those.
var server *controllertest.APIServer

// adminKubeconfig is the file with which other programs reach the server.
var adminKubeconfig string

const corefile = ".:53 {\n    kubernetes cluster.local\n    reload\n}\n"

func TestMain(m *testing.M) {
	testneed.RequireForPackage(testneed.Assets())
	log.SetLogger(logr.Discard())
	if err := withServer(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func withServer(m *testing.M) (err error) {
	if server, err = controllertest.Start(controllertest.CertManager); err != nil {
		return err
	}
	defer func() { _ = server.Stop() }()
	dir, err := os.MkdirTemp("", "install-test-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	adminKubeconfig = filepath.Join(dir, "kubeconfig")
	if err := server.WriteKubeconfig(adminKubeconfig); err != nil {
		return err
	}
	manager := exec.Command("../../../bin/kube-controller-manager", //nolint:gosec // built by make assets
		"--kubeconfig", adminKubeconfig, "--controllers=namespace", "--leader-elect=false", "--secure-port=0")
	if err := manager.Start(); err != nil {
		return fmt.Errorf("%w: run `make assets` first", err)
	}
	defer func() { _, _ = manager.Process.Kill(), manager.Wait() }()
	if m.Run() != 0 {
		return errors.New("tests failed")
	}
	return nil
}

// cluster is one test's use of the API server, which it leaves without Causeway.
type cluster struct {
	*testing.T
	kube client.Client

	mu     sync.Mutex
	said   []string
	report report
}

// report is what is written into the status of the workloads and of the MeshFederation.
type report struct {
	ready   bool
	joined  string // the reason of the condition Joined; none if empty
	members []api.MemberStatus
	// reference makes the cluster a founder that wants it recorded.
	reference *api.FederationReference
}

// bare has no node, no storage and no DNS.
func bare(t *testing.T) *cluster {
	t.Helper()
	kube, err := server.NewClient()
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{T: t, kube: kube}
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); t.Context().Err() == nil; <-tick {
			c.writeStatus(t.Context())
		}
	})
	t.Cleanup(func() {
		reporter.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), hangAfter)
		defer cancel()
		c.must(install.Leave(ctx, c.as("dev"), install.LeaveOptions{Force: true, Purge: true}))
	})
	return c
}

// usable has all that init needs.
func usable(t *testing.T) *cluster {
	t.Helper()
	c := bare(t)
	c.node("a", "us-east", "us-east-1a")
	c.create(&storagev1.StorageClass{Provisioner: "example.org/disk", ObjectMeta: metav1.ObjectMeta{
		Name: "standard", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"},
	}})
	name, labels := metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns"}, map[string]string{"app": "dns"}
	c.create(&corev1.ConfigMap{ObjectMeta: name, Data: map[string]string{"Corefile": corefile}})
	dns := &appsv1.Deployment{ObjectMeta: name, Spec: appsv1.DeploymentSpec{Replicas: new(int32(2)), Selector: &metav1.LabelSelector{MatchLabels: labels}}}
	dns.Spec.Template.Labels = labels
	dns.Spec.Template.Spec = corev1.PodSpec{
		Containers: []corev1.Container{{Name: "dns", Image: "dns"}},
		Volumes: []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{
			ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "coredns"}},
		}}},
	}
	c.create(dns)
	c.reports(report{ready: true})
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// create makes an object for the length of the test.
func (c *cluster) create(o client.Object) {
	c.Helper()
	controllertest.Create(c, c.kube, o)
	c.Cleanup(func() { c.must(client.IgnoreNotFound(c.kube.Delete(context.WithoutCancel(c.Context()), o))) })
}

func (c *cluster) node(name, region, zone string) {
	c.Helper()
	c.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelTopologyRegion: region, corev1.LabelTopologyZone: zone}}})
}

// as is a new run of a program of that version.
func (c *cluster) as(version string) *install.Cluster {
	c.Helper()
	out, err := install.New(server.Config, version, func(format string, args ...any) { c.said = append(c.said, fmt.Sprintf(format, args...)) })
	c.must(err)
	return out
}

func (c *cluster) reports(r report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report = r
}

// fromCache lets the API server answer a list without asking etcd. The answer may lag.
func fromCache() client.ListOption {
	return &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
}

// writeStatus ignores errors: the next round repeats it.
func (c *cluster) writeStatus(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var (
		deployments appsv1.DeploymentList
		sets        appsv1.StatefulSetList
		federations api.MeshFederationList
	)
	if c.report.ready {
		_, _ = c.kube.List(ctx, &deployments, fromCache()), c.kube.List(ctx, &sets, fromCache())
	}
	_ = c.kube.List(ctx, &federations)
	for _, d := range deployments.Items {
		if n := *d.Spec.Replicas; d.Status.ObservedGeneration != d.Generation {
			d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n}
			_ = c.kube.Status().Update(ctx, &d)
		}
	}
	for _, s := range sets.Items {
		if n := *s.Spec.Replicas; s.Status.ObservedGeneration != s.Generation {
			s.Status = appsv1.StatefulSetStatus{ObservedGeneration: s.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n}
			_ = c.kube.Status().Update(ctx, &s)
		}
	}
	status := map[bool]metav1.ConditionStatus{true: metav1.ConditionTrue, false: metav1.ConditionFalse}
	for _, f := range federations.Items {
		before := f.Status.DeepCopy()
		meta.SetStatusCondition(&f.Status.Conditions, metav1.Condition{
			Type: api.ConditionReady, Status: status[c.report.ready], Reason: "Tested", Message: "as the test says", ObservedGeneration: f.Generation,
		})
		if reason := c.report.joined; reason != "" {
			meta.SetStatusCondition(&f.Status.Conditions, metav1.Condition{
				Type: api.ConditionJoined, Status: status[reason == api.ReasonAdmitted], Reason: reason, Message: "the inviter's words", ObservedGeneration: f.Generation,
			})
		}
		if f.Status.Reference = c.report.reference; f.Status.Reference != nil {
			meta.SetStatusCondition(&f.Status.Conditions, metav1.Condition{Type: api.ConditionSafeToRebuild, Status: status[f.Spec.Reference != nil], Reason: "Tested"})
		}
		f.Status.Members, f.Status.MemberCount = c.report.members, int32(len(c.report.members)) //nolint:gosec // a few
		if !equality.Semantic.DeepEqual(before, &f.Status) {
			_ = c.kube.Status().Update(ctx, &f)
		}
	}
}

// hangAfter ends a run that hangs. One that works takes seconds, and far longer beside other packages' tests.
const hangAfter = 3 * time.Minute

// apply carries out a plan.
func (c *cluster) apply(version string, plan func(*install.Cluster) (*install.Plan, error)) error {
	ctx, cancel := context.WithTimeout(c.Context(), hangAfter)
	defer cancel()
	run := c.as(version)
	p, err := plan(run)
	if err != nil {
		return err
	}
	return run.Apply(ctx, p)
}

// timedOut is a context whose cancellation counts as its deadline.
type timedOut struct{ context.Context }

func (t timedOut) Err() error {
	if t.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// applyUntil carries out a plan, whose time is up when the run has said something that begins with words.
func (c *cluster) applyUntil(words string, plan func(*install.Cluster) (*install.Plan, error)) error {
	ctx, expire := context.WithTimeout(c.Context(), hangAfter)
	defer expire()
	run, err := install.New(server.Config, "dev", func(format string, args ...any) {
		if strings.HasPrefix(fmt.Sprintf(format, args...), words) {
			expire()
		}
	})
	c.must(err)
	p, err := plan(run)
	c.must(err)
	return run.Apply(timedOut{ctx}, p)
}

func (c *cluster) federation() api.MeshFederationSpec {
	c.Helper()
	var f api.MeshFederation
	c.must(c.kube.Get(c.Context(), client.ObjectKey{Name: "prod"}, &f))
	return f.Spec
}

func (c *cluster) corefile() string {
	c.Helper()
	var m corev1.ConfigMap
	c.must(c.kube.Get(c.Context(), client.ObjectKey{Namespace: "kube-system", Name: "coredns"}, &m))
	return m.Data["Corefile"]
}

// left lists Causeway's objects outside of namespaces, its own namespace included.
func (c *cluster) left() (names []string) {
	c.Helper()
	for kind, version := range map[string]string{
		"Namespace": "v1", "PriorityClass": "scheduling.k8s.io/v1", "CustomResourceDefinition": "apiextensions.k8s.io/v1",
		"ClusterRole": "rbac.authorization.k8s.io/v1", "ClusterRoleBinding": "rbac.authorization.k8s.io/v1",
		"ValidatingAdmissionPolicy": "admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicyBinding": "admissionregistration.k8s.io/v1",
	} {
		list := metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: kind + "List"}}
		c.must(c.kube.List(c.Context(), &list))
		for _, o := range list.Items {
			if strings.Contains(o.Name, "causeway") || strings.Contains(o.Name, "multicluster") {
				names = append(names, o.Name)
			}
		}
	}
	return names
}

func (c *cluster) wantNothingLeft() {
	c.Helper()
	if left := c.left(); len(left) > 0 {
		c.Errorf("these exist: %v", left)
	}
}

func (c *cluster) wantError(err error, says ...string) {
	c.Helper()
	for _, words := range says {
		if err == nil || !strings.Contains(err.Error(), words) {
			c.Errorf("want an error with %q, got: %v", words, err)
		}
	}
}

func set(settings ...string) install.ChartOptions {
	return install.ChartOptions{Overrides: release.Overrides{Set: settings}}
}

func (c *cluster) await(what string, done func() bool) {
	c.Helper()
	polltest.Await(c, what, done)
}
