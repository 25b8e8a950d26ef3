package check

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
)

var (
	// advertisement finds a setting by which a member tells its peers where it is: its name, and its value.
	advertisement = regexp.MustCompile(`(?i)([\w.-]*(?:advertise|announce|connect[_-]address|broadcast)[\w.-]*)[= ]+(\S+)`)
	localName     = regexp.MustCompile(`\.cluster\.local\b|\.svc($|[^.\w-])`)
	variable      = regexp.MustCompile(`\$[({]?(\w+)`)
	// localPort is the name of a port that no peer needs.
	localPort = regexp.MustCompile(`metric|prom|health|probe|pprof`)
	// hostname puts what a shell would get from that command in its place.
	hostname = strings.NewReplacer("$(hostname -i)", "${"+ownIP+"}", "$(hostname -f)", "pod.cluster.local")
)

const ownIP = "_OWN_IP"

// checkPeerReplicas points out what keeps the members of a replicated system from reaching this cluster's. Not every headless
// Service is such a system, so it is advisory. It quotes no values, which may hold passwords.
func checkPeerReplicas(j judge) (out []Result) {
	members, name := j.Service.Members, j.Service.Name
	if members.Err != nil {
		return []Result{servicePeers.unread(members.Err)}
	}
	if members.Value == nil {
		return nil
	}
	ports, settings, nameless := sets.New[string](), sets.New[string](), sets.New[string]()
	for _, pod := range members.Value.Pods {
		for _, c := range pod.Spec.Containers {
			if !hasFlatNetwork(j) {
				ports.Insert(omittedPorts(members.Value.Service, c)...)
			}
			settings.Insert(localAdvertisements(c, hasFlatNetwork(j))...)
		}
		running := pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
		if running && !PodReady(&pod.Status) && !members.Value.Service.PublishNotReadyAddresses {
			nameless.Insert(pod.Name)
		}
	}
	warn := func(found sets.Set[string], finding, remedy string) {
		if found.Len() > 0 {
			r := servicePeers.warn("%s: %s", finding, list(sets.List(found))).fix("%s", remedy)
			r.Advisory = true
			out = append(out, r)
		}
	}
	warn(ports, "the Service omits ports of its pods", "Gateways carry only the Service's ports. Add those that other clusters need, in every cluster.")
	warn(settings, "pods advertise an address that holds only in this cluster",
		fmt.Sprintf("If other clusters must reach them, advertise POD.CLUSTER.%s.%s.svc.%s.", name.Name, name.Namespace, clusterdns.Zone))
	warn(nameless, "unready pods have no name", "If they need their peers to become ready, set publishNotReadyAddresses: true on the Service.")
	return out
}

func hasFlatNetwork(j judge) bool {
	return j.federation != nil && j.federation.Spec.PodNetwork == api.PodNetworkFlat
}

func omittedPorts(service corev1.ServiceSpec, c corev1.Container) (omitted []string) {
	for _, p := range c.Ports {
		listed := slices.ContainsFunc(service.Ports, func(s corev1.ServicePort) bool {
			return s.Protocol == p.Protocol && (s.TargetPort.IntVal == p.ContainerPort || p.Name != "" && s.TargetPort.StrVal == p.Name)
		})
		if !listed && p.Protocol == corev1.ProtocolTCP && !localPort.MatchString(p.Name) {
			omitted = append(omitted, strings.TrimSuffix(fmt.Sprintf("%d (%s)", p.ContainerPort, p.Name), " ()"))
		}
	}
	return omitted
}

// localAdvertisements names the variables and arguments that advertise a local name or, unless the network is flat, the pod's IP.
func localAdvertisements(c corev1.Container, flat bool) (settings []string) {
	locals := sets.New[string]() // variables that hold such an address
	local := func(value string) bool {
		return localName.MatchString(value) || slices.ContainsFunc(variable.FindAllStringSubmatch(value, -1), func(m []string) bool { return locals.Has(m[1]) })
	}
	if !flat {
		locals.Insert(ownIP)
	}
	lines := []string{hostname.Replace(strings.Join(slices.Concat(c.Command, c.Args), " "))}
	for _, v := range c.Env {
		if from := v.ValueFrom; local(v.Value) || !flat && from != nil && from.FieldRef != nil && strings.HasPrefix(from.FieldRef.FieldPath, "status.podIP") {
			locals.Insert(v.Name)
			lines = append(lines, v.Name+"=$"+v.Name)
		}
	}
	// A flag without a value, such as --no_advertise, must not take the next flag for one.
	for _, m := range advertisement.FindAllStringSubmatch(strings.ReplaceAll(strings.Join(lines, "\n"), " -", "\n-"), -1) {
		if local(m[2]) {
			settings = append(settings, m[1])
		}
	}
	return settings
}

// PodReady is true if a pod has the condition Ready.
func PodReady(status *corev1.PodStatus) bool {
	return slices.ContainsFunc(status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue })
}
