package replicas

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

var kube client.Client

func TestMain(m *testing.M) { os.Exit(controllertest.RunWith(m, &kube, controllertest.MCS)) }

func manifest(replicas string) []byte {
	return []byte(`{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "causeway-gateway"}, "spec": {` + replicas + `
		"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}}`)
}

func serverSide(t *testing.T, set *appsv1.StatefulSet, manifest []byte) error {
	return kube.Patch(t.Context(), set, client.RawPatch(types.ApplyPatchType, manifest), client.FieldOwner("argocd-controller"), client.ForceOwnership)
}

// clientSide is the three-way merge of `kubectl apply`.
func clientSide(t *testing.T, set *appsv1.StatefulSet, manifest []byte) error {
	if !controllertest.Exists(t, kube, set) {
		set.Annotations = map[string]string{corev1.LastAppliedConfigAnnotation: string(manifest)}
		return errors.Join(json.Unmarshal(manifest, set), kube.Create(t.Context(), set))
	}
	live, _ := json.Marshal(set)
	patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch([]byte(set.Annotations[corev1.LastAppliedConfigAnnotation]), manifest, live)
	return errors.Join(err, kube.Patch(t.Context(), set, client.RawPatch(types.MergePatchType, patch)))
}

func TestEnablingTheAutoscalerKeepsTheGateways(t *testing.T) {
	for name, apply := range map[string]func(*testing.T, *appsv1.StatefulSet, []byte) error{"server": serverSide, "client": clientSide} {
		for hook, want := range map[bool]int32{false: 1, true: 3} {
			set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: controllertest.Namespace(t, kube, name), Name: "causeway-gateway"}}
			for _, replicas := range []string{`"replicas": 3,`, "", ""} {
				var err error
				if hook {
					err = Keep(t.Context(), kube, set.Namespace)
				}
				if err := errors.Join(err, apply(t, set, manifest(replicas))); err != nil {
					t.Fatal(err)
				}
			}
			if got := *set.Spec.Replicas; got != want {
				t.Errorf("%s-side apply, hook %t: %d replicas, want %d", name, hook, got, want)
			}
		}
	}
}
