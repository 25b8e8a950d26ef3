//go:build compat

package compat_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

const boundNamespace = "shop"

// openBindings has the controller take over the slices of a release's bindings, and then undoes `bind --always`.
func openBindings(t *testing.T, dir string) facts {
	cluster := emptyAPIServer(t)
	kube, f := cluster.Client, facts{}
	restoreBindings(t, kube, boundNamespace, append(objects(t, dir, "bindings.json"), objects(t, dir, "slices.json")...))
	runController(t, cluster, "binding")

	var all discoveryv1.EndpointSliceList
	controllertest.Await(t, "the controller to fill the release's slices", func() bool {
		must(t, kube.List(t.Context(), &all, client.InNamespace(boundNamespace)))
		return !slices.ContainsFunc(all.Items, func(s discoveryv1.EndpointSlice) bool { return len(s.Endpoints) == 0 })
	})
	for _, s := range all.Items {
		name := ".Bound[" + s.Labels[discoveryv1.LabelServiceName] + "]." + s.Name
		include(f, name+".Labels", s.Labels)
		include(f, name+".Endpoints", s.Endpoints)
		include(f, name+".Ports", s.Ports)
	}

	ctl, err := controllertest.Asset("causewayctl")
	must(t, err)
	unbind := []string{"unbind", boundNamespace + "/checkout", "--kubeconfig", kubeconfig(t, cluster)}
	if strings.Contains(string(read(t, dir, "bindings.json")), `"federation.causeway.dev/fenced"`) { // the release itself asks for it
		unbind = append(unbind, "--force")
	}
	run(t, dir, ctl, unbind...)
	var services corev1.ServiceList
	must(t, kube.List(t.Context(), &services, client.InNamespace(boundNamespace)))
	var names []string
	for _, s := range services.Items {
		names = append(names, s.Name)
		include(f, ".Unbound.Selectors["+s.Name+"]", s.Spec.Selector)
	}
	f[".Unbound.Services"] = strings.Join(names, " ")
	var export mcs.ServiceExport
	must(t, kube.Get(t.Context(), client.ObjectKey{Namespace: boundNamespace, Name: "checkout"}, &export))
	include(f, ".Unbound.ExportAnnotations", len(export.Annotations))
	return f
}

// restoreBindings leaves the slices of bound Services without endpoints: only a controller that knows them as its own fills them.
func restoreBindings(t *testing.T, kube client.Client, namespace string, recorded []unstructured.Unstructured) {
	t.Helper()
	ensureNamespace(t, kube, namespace)
	uids := map[string]types.UID{}
	for _, o := range recorded {
		unstructured.RemoveNestedField(o.Object, "spec", "clusterIP") // they are of another range
		unstructured.RemoveNestedField(o.Object, "spec", "clusterIPs")
		if o.GetLabels()["federation.causeway.dev/import"] != "" {
			delete(o.Object, "endpoints")
		}
		references := slices.DeleteFunc(o.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return uids[r.Kind+"/"+r.Name] == "" })
		for i, r := range references {
			references[i].UID = uids[r.Kind+"/"+r.Name]
		}
		o.SetOwnerReferences(references)
		if o.GetKind() == "ServiceImport" { // its status says whether there are gateways
			controllertest.CreateWithStatus(t, kube, &o)
		} else {
			controllertest.Create(t, kube, &o)
		}
		uids[o.GetKind()+"/"+o.GetName()] = o.GetUID()
	}
}

func runController(t *testing.T, cluster *controllertest.APIServer, name string, changes ...func(controllers.Controller)) {
	t.Helper()
	mgr, err := ctrl.NewManager(cluster.Config, ctrl.Options{
		Scheme: controllers.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: ptr.To(true)},
	})
	must(t, err)
	idle, _ := controllertest.NewEngine(t, 1)
	for _, c := range controllers.All(mgr, controllers.Deps{Engine: idle, Namespace: recordedNamespace}) {
		if c.Name() == name {
			for _, change := range changes {
				change(c)
			}
			must(t, c.Register(mgr))
		}
	}
	background(t, mgr.Start)
}
