package install_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage/driver"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

// initWith plans `init --context us-east --federation prod` with further options.
func (c *cluster) initWith(amend func(*install.InitOptions)) func(*install.Cluster) (*install.Plan, error) {
	o := install.InitOptions{Federation: "prod", Context: "us-east", Options: install.Options{DNS: install.DNSRestart}}
	if amend != nil {
		amend(&o)
	}
	o.ImageRepository = cmp.Or(o.ImageRepository, "causeway")
	return func(run *install.Cluster) (*install.Plan, error) { return install.PlanInit(c.Context(), run, o) }
}

func (c *cluster) deployment(namespace, name string) *appsv1.Deployment {
	c.Helper()
	var d appsv1.Deployment
	c.must(c.kube.Get(c.Context(), client.ObjectKey{Namespace: namespace, Name: name}, &d))
	return &d
}

func TestInitNamesEverythingThatIsMissingAndChangesNothing(t *testing.T) {
	c := bare(t)
	c.must(server.Uninstall(controllertest.CertManager))
	defer func() { c.must(server.Install(controllertest.CertManager)) }()
	c.await("cert-manager's kinds to go", func() bool {
		_, err := kubernetes.NewForConfigOrDie(server.Config).ServerResourcesForGroupVersion("cert-manager.io/v1")
		return err != nil
	})
	err := c.apply("dev", c.initWith(func(o *install.InitOptions) { o.Context = "arn:aws:eks:us-east-1" }))
	c.wantError(err, "nothing was changed", "cert-manager is not installed", "no default StorageClass",
		"no node has the label topology.kubernetes.io/region", "give --cluster", "--dns=skip")
	c.wantNothingLeft()
}

func TestInitRefusesBadOptions(t *testing.T) {
	c := usable(t)
	for says, amend := range map[string]func(*install.InitOptions){
		"give --federation":             func(o *install.InitOptions) { o.Federation = "" },
		"cannot be Outbound":            func(o *install.InitOptions) { o.Expose = "Outbound" },
		"/gateway/expose/type":          func(o *install.InitOptions) { o.Expose = "Sideways" },
		"there is no StorageClass fast": func(o *install.InitOptions) { o.StorageClass = "fast" },
		"there is no ClusterIssuer ca":  func(o *install.InitOptions) { o.Issuer = "ClusterIssuer/ca" },
		"want NAME or ClusterIssuer":    func(o *install.InitOptions) { o.Issuer = "Secret/ca" },
		"needs the Secret":              func(o *install.InitOptions) { o.StoreEndpoints = []string{"https://etcd.example.org:2379"} },
		"gateway.replicas is 17":        func(o *install.InitOptions) { o.ChartOptions = set("gateway.replicas=17") },
		"'gatway' not allowed":          func(o *install.InitOptions) { o.ChartOptions = set("gatway.replicas=1") },
		"want restart, reload or skip":  func(o *install.InitOptions) { o.DNS = "yes" },
	} {
		c.wantError(c.apply("dev", c.initWith(amend)), says)
	}
	c.node("b", "us-west", "us-west-1a")
	c.wantError(c.apply("dev", c.initWith(nil)), "several regions (us-east, us-west)")
	c.wantNothingLeft()
}

func TestADryRunPrintsTheObjectsAndChangesNothing(t *testing.T) {
	c := usable(t)
	plan, err := c.initWith(nil)(c.as("v1.2.3"))
	c.must(err)
	text, err := plan.YAML()
	c.must(err)
	rest := text
	for _, want := range []string{"kind: Namespace", "kind: CustomResourceDefinition", "image: causeway/causeway-operator:v1.2.3", "kind: MeshFederation"} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing, or out of order", want)
		}
	}
	if strings.Contains(text, "helm.sh/hook") {
		t.Error("it has a hook, which would remove the cluster from its federation if it were applied")
	}
	_, err = install.PlanInit(t.Context(), c.as("v1.2.3"), install.InitOptions{Federation: "prod", Context: "us-east", DNS: install.DNSSkip})
	c.wantError(err, "image.repository is missing", "--image-repository")
	c.wantNothingLeft()
}

func TestInitContinuesAfterATimeoutAndAKillAndLeaveUndoesIt(t *testing.T) {
	c := usable(t)
	c.reports(report{})
	err := c.applyUntil("waiting for", c.initWith(func(o *install.InitOptions) { o.ChartOptions = set("operator.replicas=3") }))
	c.wantError(err, "timed out", "deployment/causeway-operator", "statefulset/causeway-store", "as the test says",
		"certificate/causeway-root: cert-manager has not looked at it", "service/causeway-gateway-0: its load balancer has no address")

	// A killed run leaves its revision pending, and some objects missing.
	revisions := driver.NewSecrets(kubernetes.NewForConfigOrDie(server.Config).CoreV1().Secrets(api.SystemNamespace))
	revision, err := revisions.Get("sh.helm.release.v1.causeway.v1")
	c.must(err)
	revision.(*helm.Release).Info.Status = common.StatusPendingInstall
	c.must(revisions.Update("sh.helm.release.v1.causeway.v1", revision))
	controllertest.Delete(t, c.kube, c.deployment(api.SystemNamespace, "causeway-operator"))

	c.reports(report{ready: true, members: []api.MemberStatus{{Name: "us-east", Self: true}, {Name: "eu-west"}}})
	c.wantError(c.apply("dev", c.initWith(func(o *install.InitOptions) { o.Federation = "other" })), "federation.name=prod, not other")
	c.wantError(c.apply("v9.0.0", c.initWith(nil)), "run `causewayctl upgrade`")
	c.wantError(c.apply("dev", c.joinWith(invitation(t), nil)), "already us-east of federation prod")
	c.must(c.apply("dev", c.initWith(nil)))
	if n := *c.deployment(api.SystemNamespace, "causeway-operator").Spec.Replicas; n != 3 {
		t.Errorf("%d operators, and the first run asked for 3", n)
	}
	f := c.federation()
	if f.Cluster != (api.ClusterIdentity{Name: "us-east", Region: "us-east", Zone: "us-east-1a"}) || f.TrustDomain != "us-east.prod.causeway.internal" ||
		f.IssuerRef.Name != "causeway-root" || len(f.Authority.Authors) != 1 {
		t.Errorf("the MeshFederation is %+v", f)
	}
	if !strings.Contains(c.corefile(), "clusterset.local") || len(c.deployment("kube-system", "coredns").Spec.Template.Annotations) > 0 {
		t.Errorf("want the rule, and no restart of a CoreDNS that had no ready replica then:\n%s", c.corefile())
	}

	c.wantError(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{}), "nothing was changed", "on which eu-west depend")
	c.federation()
	c.must(c.kube.Create(t.Context(), &mcs.ServiceExport{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", Finalizers: []string{api.Finalizer}}}))
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{Force: true}))
	if left := c.left(); !slices.Equal(left, []string{"serviceexports.multicluster.x-k8s.io"}) || c.corefile() != corefile {
		t.Errorf("want only the CRD of the user's export left, got %v and:\n%s", left, c.corefile())
	}
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{Purge: true}))
	c.wantNothingLeft()
}

func TestPurgeSparesTheMCSKindsOfAnotherController(t *testing.T) {
	c := usable(t)
	c.must(c.apply("dev", c.initWith(nil)))
	crd := &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"},
		ObjectMeta: metav1.ObjectMeta{Name: "serviceexports.multicluster.x-k8s.io"},
	}
	annotate := func(annotations string) {
		c.must(c.kube.Patch(t.Context(), crd.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":`+annotations+`}}`))))
	}
	annotate(`{"federation.causeway.dev/created-by":null}`)
	defer annotate(`{"federation.causeway.dev/created-by":"causewayctl"}`) // for the test's cleanup
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{Purge: true}))
	if left := c.left(); !slices.Equal(left, []string{crd.Name}) {
		t.Errorf("want only %s left, got %v", crd.Name, left)
	}
}

func TestLeaveAfterAnUninstallSparesAStoreThatOthersUse(t *testing.T) {
	c := usable(t)
	c.must(c.apply("dev", c.initWith(nil)))
	c.create(&corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "causeway-system", Name: builtinstore.ConfigMapEnrolments, Labels: map[string]string{builtinstore.Label: "true"}},
		Data:       map[string]string{"eu-west.client.crt": "a certificate"},
	})
	c.must(c.kube.DeleteAllOf(t.Context(), &api.MeshFederation{}))
	c.wantError(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{}), "eu-west", "--force")
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{Force: true}))
	c.wantNothingLeft()
}

func TestUpgradeKeepsTheValuesAndMovesTheImages(t *testing.T) {
	c := usable(t)
	upgrade := func(version string, o install.UpgradeOptions) error {
		return c.apply(version, func(run *install.Cluster) (*install.Plan, error) { return install.PlanUpgrade(t.Context(), run, o) })
	}
	want := func(image string, replicas int32) {
		t.Helper()
		if d := c.deployment(api.SystemNamespace, "causeway-operator"); d.Spec.Template.Spec.Containers[0].Image != image || *d.Spec.Replicas != replicas {
			t.Errorf("%d replicas of %s, want %d of %s", *d.Spec.Replicas, d.Spec.Template.Spec.Containers[0].Image, replicas, image)
		}
	}
	c.wantError(upgrade("v1.2.0", install.UpgradeOptions{}), "no installation")
	c.must(c.apply("v1.2.0", c.initWith(func(o *install.InitOptions) { o.ImageRepository, o.ImageTag = "example.org/mine", "1234" })))
	if len(c.deployment("kube-system", "coredns").Spec.Template.Annotations) == 0 {
		t.Errorf("CoreDNS has two ready replicas, and was not restarted: %q", c.said)
	}
	const level = "pod-security.kubernetes.io/enforce"
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}}
	c.must(c.kube.Patch(t.Context(), ns, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"`+level+`":"baseline"}}}`))))
	c.must(upgrade("v1.2.0", install.UpgradeOptions{ChartOptions: set("operator.replicas=3", "networkPolicy.egress=false")}))
	if c.must(c.kube.Get(t.Context(), client.ObjectKeyFromObject(ns), ns)); ns.Labels[level] != "baseline" {
		t.Errorf("the user's Pod Security level became %q", ns.Labels[level])
	}
	want("example.org/mine/causeway-operator:1234", 3)
	c.wantError(upgrade("v1.1.9", install.UpgradeOptions{}), "the older v1.1.9")
	c.wantError(upgrade("v1.3.0", install.UpgradeOptions{ChartOptions: set("cluster.name=other")}), "cluster.name")
	c.wantError(upgrade("v1.3.0", install.UpgradeOptions{ChartOptions: set("trustDomain=other.example.org")}), "would refuse it under other.example.org")
	c.wantError(upgrade("v1.3.0", install.UpgradeOptions{ChartOptions: set("store.enabled=false")}), "would stop the policy store")
	want("example.org/mine/causeway-operator:1234", 3)
	own := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: api.SystemNamespace, Name: "only-tcp"}}
	own.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{{Ports: []networkingv1.NetworkPolicyPort{{}}}}
	c.create(own)
	c.must(upgrade("v1.3.0", install.UpgradeOptions{ChartOptions: set("networkPolicy.egress=true")}))
	c.wantEgressRules(0) // one would void the user's
	c.must(c.kube.Delete(t.Context(), own))
	want("example.org/mine/causeway-operator:v1.3.0", 3)
	c.said = nil
	c.must(upgrade("v1.2.0", install.UpgradeOptions{Force: true}))
	if slices.Contains(c.said, "applied the CRDs") {
		t.Error("the step back replaced the newer CRDs")
	}
	want("example.org/mine/causeway-operator:v1.2.0", 3)
	c.wantEgressRules(1)
}

func (c *cluster) wantEgressRules(n int) {
	c.Helper()
	var policy networkingv1.NetworkPolicy
	if c.must(c.kube.Get(c.Context(), client.ObjectKey{Namespace: api.SystemNamespace, Name: "causeway-gateway"}, &policy)); len(policy.Spec.Egress) != n {
		c.Errorf("the gateways have the egress rules %v, want %d", policy.Spec.Egress, n)
	}
}

func TestOwnIssuerAndEtcdAreUsedAndOutliveTheInstallation(t *testing.T) {
	c := usable(t)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}}
	c.must(c.kube.Create(t.Context(), ns))
	defer func() {
		controllertest.Delete(t, c.kube, ns)
		c.await("the namespace to go", func() bool { return !controllertest.Exists(t, c.kube, ns) })
	}()
	controllertest.Apply(t, c.kube, "../../../config/samples/issuer.yaml")
	access := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "causeway-store"}, StringData: map[string]string{"ca.crt": "a", "tls.crt": "b", "tls.key": "c"},
	}
	c.create(access)
	c.wantError(c.apply("dev", c.initWith(nil)), "nothing was changed", "causeway-system/causeway-store would be overwritten")
	c.wantError(c.apply("dev", c.joinWith(invitation(t), nil)), "nothing was changed", "causeway-system/causeway-store would be overwritten")
	c.must(c.apply("dev", c.initWith(func(o *install.InitOptions) {
		o.Issuer, o.StoreEndpoints, o.DNS = "causeway", []string{"https://etcd.example.org:2379"}, install.DNSSkip
	})))
	store := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "causeway-store"}}
	if f := c.federation(); f.IssuerRef.Name != "causeway" || len(f.PolicyStore.Endpoints) != 1 || controllertest.Exists(t, c.kube, store) || c.corefile() != corefile {
		t.Errorf("want the user's issuer and etcd, no built-in store and no DNS rule: %+v", f)
	}
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{}))
	if left := c.left(); !slices.Equal(left, []string{ns.Name}) || !controllertest.Exists(t, c.kube, access) {
		t.Errorf("want the user's namespace with their Secret, got %v", left)
	}
}

func TestStorageIsUsableWithAProvisionerOrAVolumeThatFits(t *testing.T) {
	c := bare(t)
	for name, provisioner := range map[string]string{"local": "kubernetes.io/no-provisioner", "gp2": "kubernetes.io/aws-ebs"} {
		c.create(&storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Provisioner: provisioner})
	}
	check := func(class, size string) error { return install.CheckStorage(t.Context(), c.kube, class, size) }
	c.wantError(check("", "4Gi"), "no default StorageClass", "[gp2, local]")
	c.wantError(check("local", "4Gi"), "creates no volumes")
	c.wantError(check("local", "much"), "want a quantity")
	c.wantError(check("gp2", "4Gi"), "needs the CSI driver ebs.csi.aws.com")
	c.create(&storagev1.CSIDriver{ObjectMeta: metav1.ObjectMeta{Name: "ebs.csi.aws.com"}})
	c.must(check("gp2", "4Gi"))
	c.create(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{
		StorageClassName: "local", AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Capacity:               corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("4Gi")},
		PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/data"}},
	}})
	c.must(check("local", "4Gi"))
	c.wantError(check("local", "5Gi"), "no available PersistentVolume fits")
}
