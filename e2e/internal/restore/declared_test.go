package restore_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// render returns what a GitOps tool would apply for a cluster with these values.
func (c *cluster) render(name string, values ...string) (objects []*unstructured.Unstructured) {
	args := append([]string{"init", "--federation=prod", "--cluster=" + name, "--dry-run", "--output=yaml", "--image-repository=causeway", "--expose=None", "--set=dns.enabled=false,gateway.replicas=1"}, values...)
	for text := range strings.SplitSeq(c.ctl(args...), "\n---\n") {
		o := &unstructured.Unstructured{}
		if c.must(yaml.Unmarshal([]byte(text), &o.Object)); o.GetKind() != "" {
			objects = append(objects, o)
		}
	}
	return objects
}

func (c *cluster) sync(objects []*unstructured.Unstructured) {
	for _, o := range objects {
		c.await("the kind "+o.GetKind(), func() bool {
			err := c.kube.Apply(c.Context(), client.ApplyConfigurationFromUnstructured(o.DeepCopy()), client.FieldOwner("git"), client.ForceOwnership)
			if !meta.IsNoMatchError(err) {
				c.must(err)
			}
			return err == nil
		})
	}
}

func (c *cluster) edit(change func(*api.MeshFederation)) {
	f := c.federation()
	before := f.DeepCopy()
	change(f)
	c.must(c.kube.Patch(c.Context(), f, client.MergeFrom(before)))
}

func (c *cluster) declare(members ...api.DeclaredMember) {
	c.edit(func(f *api.MeshFederation) { f.Spec.Members = members })
}

func (c *cluster) awaitCondition(kind, reason, words string) {
	c.Helper()
	polltest.Eventually(c, 2*time.Minute, func() string {
		f := c.federation()
		if got := meta.FindStatusCondition(f.Status.Conditions, kind); got == nil || got.ObservedGeneration != f.Generation || got.Reason != reason || !strings.Contains(got.Message, words) {
			return fmt.Sprintf("%s: want %s with %q, got %+v", c.context, reason, words, got)
		}
		return ""
	})
}

// giveSecret gives the cluster a new secret, and returns its hash.
func (c *cluster) giveSecret() string {
	_, bits := jointoken.NewCredentials()
	text := hex.AppendEncode(nil, bits)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: api.JoinSecretName}, Data: map[string][]byte{api.JoinSecretKey: text}}
	controllertest.Delete(c, c.kube, secret.DeepCopy())
	controllertest.Create(c, c.kube, secret)
	return hex.EncodeToString(jointoken.Hash(text))
}

// This is the short form of `make e2e-gitops`, with a restore.
func TestADeclaredFleetIsFoundedOnceAndRestored(t *testing.T) {
	all := newClusters(t, "us-east", "us-east", "eu-west", "eu-west", "spare", "us-east")
	founder, member, spare := all[0], all[1], all[2]
	east, west := api.DeclaredMember{Name: "us-east", Region: "us-east", Author: true, Voter: true}, api.DeclaredMember{Name: "eu-west", Region: "eu-west"}
	values := []string{"--set=store.enabled=false", "--set-json=authority.authors=[]", `--set-json=federation.members=[{"name":"us-east","region":"us-east","author":true,"voter":true}]`}
	released := founder.render("us-east")
	founder.sync(founder.render("us-east", values...))
	founder.edit(func(f *api.MeshFederation) {
		metav1.SetMetaDataAnnotation(&f.ObjectMeta, api.AnnotationFound, string(f.UID))
	})
	founder.startPods()
	founder.awaitCondition(api.ConditionSafeToRebuild, api.ReasonNoReference, "status.reference")
	founder.awaitCondition(api.ConditionReady, api.ReasonReady, "")
	founder.hasCertificatesOf(released)
	file := founder.path("prod.backup")
	founder.ctl("backup", file)

	t.Log("The member's manifests come before the author's.")
	reference, err := json.Marshal(founder.federation().Status.Reference)
	founder.must(err)
	manifests := member.render("eu-west", append(values, "--set-json=federation.reference="+string(reference))...)
	member.sync(manifests)
	west.SecretHash = member.giveSecret()
	member.startPods()
	member.awaitCondition(api.ConditionJoined, api.ReasonNotDeclared, west.SecretHash)
	founder.declare(east, west)
	member.awaitCondition(api.ConditionReady, api.ReasonReady, "")
	member.refusesToFound(released)
	member.apply(databases, database, databaseEndpoints, databaseExport)
	founder.apply(databases, fence)
	founder.await("a budget for the sole voter", func() bool { return founder.has(namespace, "causeway-store-quorum", &policyv1.PodDisruptionBudget{}) })

	t.Log("A prune lets the operator finish, and the next installation has the same secret.")
	member.prune()
	member.sync(manifests)
	member.awaitCondition(api.ConditionJoined, api.ReasonAdmitted, "")
	member.prune()

	t.Log("The backup is from before the secret was spent.")
	founder.lose()
	spare.gateway = founder.gateway
	spare.install("init", "--restore", file)
	spare.declare(east, west)
	member.sync(manifests)
	member.awaitCondition(api.ConditionJoined, api.ReasonTokenUsed, "restored from a backup")
	first := west
	west.Revision, west.SecretHash = 299901010000, member.giveSecret()
	spare.declare(east, west)
	member.awaitCondition(api.ConditionJoined, api.ReasonAdmitted, "")

	t.Log("Only an express edit removes, and no old manifest undoes that.")
	spare.declare(east, first)
	spare.awaitCondition(api.ConditionMembersAccepted, api.ReasonOutdated, "this entry does nothing")
	west.Removed = true
	spare.declare(east, west)
	spare.awaitCondition(api.ConditionReady, api.ReasonConflict, "revision: 299901010001")
	west.Revision++
	spare.declare(east, west)
	spare.awaitCondition(api.ConditionMembersAccepted, api.ReasonAccepted, "")
	spare.declare(east, first)
	spare.awaitCondition(api.ConditionMembersAccepted, api.ReasonOutdated, "removed for good")
}

// refusesToFound offers a member the objects by which a founder's values would make it one.
func (c *cluster) refusesToFound(objects []*unstructured.Unstructured) {
	for _, o := range objects {
		if o.GetKind() == "MeshFederation" || o.GetName() == "causeway-store" && (o.GetKind() == "ConfigMap" || o.GetKind() == certmanager.CertificateKind) {
			c.await("the refusal of the "+o.GetKind(), func() bool {
				err := c.kube.Apply(c.Context(), client.ApplyConfigurationFromUnstructured(o.DeepCopy()), client.FieldOwner("git"), client.ForceOwnership, client.DryRunAll)
				return strings.Contains(fmt.Sprint(err), "this cluster has joined its federation")
			})
		}
	}
}

// prune deletes the MeshFederation, and what Kubernetes' garbage collector would.
func (c *cluster) prune() {
	operators := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "causeway-operator"}}
	c.await("the guard of the operators", func() bool { return apierrors.IsForbidden(c.kube.Delete(c.Context(), operators, client.DryRunAll)) })
	controllertest.Delete(c, c.kube, c.federation())
	c.await("the operators to be free to go", func() bool { return c.kube.Delete(c.Context(), operators) == nil })
	if export := (&mcs.ServiceExport{}); !c.has("db", "orders", export) || len(export.Finalizers) > 0 {
		c.Fatalf("the export is left with the finalizers %v", export.Finalizers)
	}
	controllertest.Delete(c, c.kube, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: api.SecretMembership}})
}

// hasCertificatesOf checks that the operator asks cert-manager for what the chart asks with a founder's values.
func (c *cluster) hasCertificatesOf(objects []*unstructured.Unstructured) {
	for _, o := range objects {
		if o.GetKind() != certmanager.CertificateKind {
			continue
		}
		var want, have certmanager.Certificate
		c.must(runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &want))
		if c.has(namespace, want.Name, &have); !equality.Semantic.DeepEqual(want.Spec, have.Spec) {
			c.Errorf("Certificate %s is %+v, and in the chart %+v", want.Name, have.Spec, want.Spec)
		}
	}
}
