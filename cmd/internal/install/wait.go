package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/preflight"
)

const (
	pollEvery = time.Second
	// remindEvery is how often a wait says what it is waiting for.
	remindEvery = 15 * time.Second
	// explainTimeout bounds the search for causes, which runs after the deadline too.
	explainTimeout = 10 * time.Second
)

// part is something that is waited for.
type part struct {
	name string
	// waiting says what is missing; empty when the part is done.
	waiting string
}

// StuckError is the end of a wait by a deadline or an interruption.
type StuckError struct {
	// Waiting has a line for each thing that was not done, and for each cause that was found.
	Waiting []string
	cause   error
}

// Error lists what was waited for.
func (e *StuckError) Error() string {
	why := "interrupted"
	if errors.Is(e.cause, context.DeadlineExceeded) {
		why = "timed out"
	}
	return why + " while waiting for:\n  - " + strings.Join(e.Waiting, "\n  - ")
}

// Unwrap returns the context's error.
func (e *StuckError) Unwrap() error { return e.cause }

// await polls until no part is waiting, and tells of the progress. An error of look is taken to
// be temporary.
func (c *Cluster) await(ctx context.Context, look func(context.Context) ([]part, error)) error {
	poll, remind := time.NewTicker(pollEvery), time.NewTicker(remindEvery)
	defer poll.Stop()
	defer remind.Stop()
	waiting := []string{"an answer of the API server"}
	var told []string
	for {
		parts, err := look(ctx)
		switch {
		case err == nil:
			if waiting = c.announce(parts); len(waiting) == 0 {
				return nil
			}
		case ctx.Err() == nil:
			waiting = []string{"the API server: " + err.Error()}
		}
		select {
		case <-ctx.Done():
			return &StuckError{Waiting: append(waiting, c.explain(ctx)...), cause: ctx.Err()}
		case <-remind.C:
			told = c.remind(append(waiting, c.explain(ctx)...), told)
		case <-poll.C:
		}
	}
}

// remind says the lines that differ from those told last time, and returns what has now been told.
func (c *Cluster) remind(lines, told []string) []string {
	news := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(told, line) })
	for _, line := range news {
		c.say("waiting for %s", line)
	}
	if len(news) == 0 {
		c.say("still waiting for %s", lines[0])
	}
	return lines
}

// announce says of each part once that it is ready, and returns a line for each of the others.
func (c *Cluster) announce(parts []part) (waiting []string) {
	for _, p := range parts {
		switch {
		case p.waiting != "":
			waiting = append(waiting, fmt.Sprintf("%s: %s", p.name, p.waiting))
		case !c.announced[p.name]:
			c.announced[p.name] = true
			c.say("%s is ready", p.name)
		}
	}
	return waiting
}

// look returns the state of the chart's workloads, and the MeshFederation if there is one.
func (c *Cluster) look(ctx context.Context) ([]part, *api.MeshFederation, error) {
	var deployments appsv1.DeploymentList
	var sets appsv1.StatefulSetList
	f, err := c.federation(ctx)
	if err := errors.Join(err, c.kube.List(ctx, &deployments, ofCauseway()...), c.kube.List(ctx, &sets, ofCauseway()...)); err != nil {
		return nil, nil, err
	}
	var parts []part
	for i := range deployments.Items {
		parts = append(parts, deploymentPart(&deployments.Items[i]))
	}
	for i := range sets.Items {
		s := &sets.Items[i]
		parts = append(parts, rollout{
			observed: s.Status.ObservedGeneration >= s.Generation, want: ptr.Deref(s.Spec.Replicas, 1),
			all: s.Status.Replicas, updated: s.Status.UpdatedReplicas, ready: s.Status.ReadyReplicas,
		}.part("statefulset/"+s.Name))
	}
	return parts, f, nil
}

func deploymentPart(d *appsv1.Deployment) part {
	p := rollout{
		observed: d.Status.ObservedGeneration >= d.Generation, want: ptr.Deref(d.Spec.Replicas, 1),
		all: d.Status.Replicas, updated: d.Status.UpdatedReplicas, ready: d.Status.ReadyReplicas,
	}.part("deployment/" + d.Name)
	for _, c := range d.Status.Conditions {
		if p.waiting != "" && c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			p.waiting += ": " + c.Message
		}
	}
	return p
}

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
