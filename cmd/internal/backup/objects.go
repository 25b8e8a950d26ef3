package backup

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
)

const (
	kindSecret, kindConfigMap, kindNamespace = "Secret", "ConfigMap", "Namespace"
	kindRoutingPolicy, kindDrain             = "RoutingPolicy", "Drain"

	// rootSecret holds the root CA of the chart's issuer.create.
	rootSecret = "causeway-root"
)

// stateObject is a Secret or ConfigMap of Causeway's namespace that nothing can make again.
type stateObject struct {
	kind, name string
	required   bool
}

func stateObjects(ownRoot bool) []stateObject {
	all := []stateObject{
		{kindSecret, builtinstore.SecretCA, true},
		{kindConfigMap, builtinstore.ConfigMapEnrolments, false},
		{kindConfigMap, builtinstore.ConfigMapFounding, false},
		{kindConfigMap, rotation.ConfigMapUpdates, false},
		{kindConfigMap, tokenstore.StatusName, false},
	}
	if ownRoot {
		all = append(all, stateObject{kindSecret, rootSecret, true})
	}
	return all
}

// userKinds are those whose objects the operator publishes.
func userKinds() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{
		api.GroupVersion.WithKind(kindRoutingPolicy), api.GroupVersion.WithKind(kindDrain), api.GroupVersion.WithKind("AccessPolicy"),
		{Group: mcs.GroupVersion.Group, Version: mcs.GroupVersion.Version, Kind: "ServiceExport"},
	}
}

// coreObject is an empty object to read into.
func coreObject(kind string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(kind))
	return o
}

// portable returns an object without its status, and without what ties it to its cluster. An owner's UID
// would have the garbage collector of another cluster delete it.
func portable(o *unstructured.Unstructured) *unstructured.Unstructured {
	out := o.DeepCopy()
	delete(out.Object, "status")
	delete(out.Object, "metadata")
	out.SetNamespace(o.GetNamespace())
	out.SetName(o.GetName())
	out.SetLabels(o.GetLabels())
	out.SetAnnotations(o.GetAnnotations())
	out.SetGeneration(o.GetGeneration())
	return out
}
