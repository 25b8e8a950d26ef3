package main

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestDNSCommandsShowTheDiffAndUninstallUndoesThem(t *testing.T) {
	const original = ".:53 {\n    kubernetes cluster.local\n    reload\n}\n"
	s := newStage(t)
	name, labels := metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "coredns"}, map[string]string{"k8s-app": "kube-dns"}
	corefile := &corev1.ConfigMap{ObjectMeta: name, Data: map[string]string{"Corefile": original}}
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "causeway-system", Name: "causeway-dns"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 53}}}}
	controllertest.Create(t, s.kube, corefile)
	controllertest.Create(t, s.kube, service)
	controllertest.Create(t, s.kube, &appsv1.Deployment{ObjectMeta: name, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "coredns", Image: "coredns"}},
			Volumes: []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{
				ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "coredns"}},
			}}},
		}},
	}})
	forward := "    forward . " + service.Spec.ClusterIP + " {\n"
	for _, step := range []struct {
		command, prints string
		fails, forwards bool
	}{
		{command: "dns install --dry-run", prints: "\n+" + forward},
		{command: "dns check", prints: "FAILED  forwarding", fails: true},
		{command: "dns install", prints: "\n+" + forward, forwards: true},
		{command: "dns install", prints: "nothing to change", forwards: true},
		{command: "dns check", prints: "ok      forwarding", fails: true, forwards: true}, // no server runs here
		{command: "dns remove --dry-run", prints: "\n-" + forward, forwards: true},
		{command: "dns remove", prints: "\n-" + forward},
		{command: "dns install", prints: "changed ConfigMap kube-system/coredns", forwards: true},
		{command: "uninstall", prints: "removing the forwarding"},
		{command: "dns instal", fails: true},
	} {
		out, err := s.call(strings.Fields(step.command)...)
		if (err != nil) != step.fails || !strings.Contains(out, step.prints) {
			t.Fatalf("%s: %v, want %q in:\n%s", step.command, err, step.prints, out)
		}
		if !controllertest.Exists(t, s.kube, corefile) || (corefile.Data["Corefile"] != original) != step.forwards {
			t.Fatalf("after %s the Corefile is:\n%s", step.command, corefile.Data["Corefile"])
		}
	}
}
