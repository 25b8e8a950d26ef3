package install

import (
	"context"
	"fmt"
	"strings"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/preflight"
)

// explain looks for the causes of a wait among the pods, claims, Services and Certificates of
// Causeway's namespace, and returns a line for each. What cannot be read explains nothing.
func (c *Cluster) explain(ctx context.Context) (lines []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), explainTimeout)
	defer cancel()
	var (
		pods         corev1.PodList
		claims       corev1.PersistentVolumeClaimList
		services     corev1.ServiceList
		certificates certmanager.CertificateList
		events       corev1.EventList
	)
	for _, list := range []client.ObjectList{&pods, &claims, &services, &certificates, &events} {
		_ = c.kube.List(ctx, list, client.InNamespace(namespace))
	}
	warnings := latestWarnings(events.Items)
	add := func(kind string, o client.Object, cause string) {
		if cause == "" || o.GetDeletionTimestamp() != nil {
			return
		}
		if warning := warnings[o.GetUID()]; warning != "" && !strings.Contains(cause, warning) {
			cause += "; last warning: " + warning
		}
		lines = append(lines, fmt.Sprintf("%s/%s: %s", kind, o.GetName(), strings.Join(strings.Fields(cause), " ")))
	}
	for i := range certificates.Items {
		add("certificate", &certificates.Items[i], certificateCause(&certificates.Items[i]))
	}
	if len(lines) > 0 {
		if why := c.certManagerStopped(ctx); why != "" {
			lines = append(lines, "cert-manager: "+why)
		}
	}
	for i := range claims.Items {
		if claim := &claims.Items[i]; claim.Status.Phase != corev1.ClaimBound {
			add("persistentvolumeclaim", claim, "it has no volume: does the provisioner of its StorageClass run?")
		}
	}
	for i := range services.Items {
		if s := &services.Items[i]; s.Spec.Type == corev1.ServiceTypeLoadBalancer && len(s.Status.LoadBalancer.Ingress) == 0 {
			add("service", s, "its load balancer has no address; in a cluster without load balancers, use --expose NodePort")
		}
	}
	for i := range pods.Items {
		add("pod", &pods.Items[i], podCause(&pods.Items[i]))
	}
	return lines
}

// certManagerStopped says why cert-manager does not run; "" if it does, or if that cannot be read.
func (c *Cluster) certManagerStopped(ctx context.Context) string {
	why, _ := preflight.CertManagerStopped(ctx, c.clientset, time.Now())
	return why
}

func latestWarnings(events []corev1.Event) map[types.UID]string {
	messages, times := map[types.UID]string{}, map[types.UID]time.Time{}
	for i := range events {
		e := &events[i]
		uid, at := e.InvolvedObject.UID, e.LastTimestamp.Time
		if e.Type == corev1.EventTypeWarning && !at.Before(times[uid]) {
			messages[uid], times[uid] = e.Message, at
		}
	}
	return messages
}

func certificateCause(certificate *certmanager.Certificate) string {
	for _, c := range certificate.Status.Conditions {
		if c.Type == certmanager.CertificateConditionReady && c.Status == cmmeta.ConditionTrue {
			return ""
		}
		if c.Type == certmanager.CertificateConditionReady {
			return "it is not issued: " + c.Message
		}
	}
	return "cert-manager has not looked at it: does its controller run?"
}

func podCause(pod *corev1.Pod) string {
	if pod.Status.Phase == corev1.PodSucceeded {
		return ""
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			return ""
		}
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "it has no node: " + c.Message
		}
	}
	for _, s := range pod.Status.ContainerStatuses {
		switch waiting := s.State.Waiting; {
		case waiting == nil:
		case strings.Contains(waiting.Reason, "Image"):
			return fmt.Sprintf("%s: the node cannot get %s: %s", waiting.Reason, s.Image, imageRemedy(s.Name))
		case waiting.Reason == "CrashLoopBackOff":
			return fmt.Sprintf("it keeps exiting: see `kubectl --namespace %s logs --previous %s`", namespace, pod.Name)
		default:
			return strings.TrimSpace(waiting.Reason + " " + waiting.Message)
		}
	}
	return "it is not ready"
}

// dnsContainer is the chart's name for the container that runs CoreDNS.
const dnsContainer = "dns"

// imageRemedy names the setting that chooses a container's image.
func imageRemedy(container string) string {
	if container == dnsContainer {
		return "copy CoreDNS's image to a registry that the node can reach, and give --set dns.image=REPOSITORY:TAG"
	}
	return "push the images to a registry, and give --image-repository and --image-tag"
}
