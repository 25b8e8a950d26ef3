package serviceexport

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// checks are those that the command asks for. The zero value leaves the export's checks as they are.
type checks struct {
	annotations map[string]string // an empty value is removed
	// inForce has the messages by which the operator describes them, by the condition's type.
	inForce map[string]string
}

func parseChecks(all []federation.HealthCheckSettings, service *corev1.Service) (checks, error) {
	var tcp []federation.ExportedPort
	for _, p := range service.Spec.Ports {
		if p.Protocol == corev1.ProtocolTCP {
			tcp = append(tcp, federation.ExportedPort{Name: p.Name, Port: uint16(p.Port)}) //nolint:gosec // a port
		}
	}
	out := checks{annotations: map[string]string{}, inForce: map[string]string{}}
	for _, settings := range all {
		if !settings.IsSet() {
			continue
		}
		check, port, err := settings.Parse(tcp)
		if err != nil {
			return checks{}, fmt.Errorf("nothing is changed: --%s", strings.ReplaceAll(err.Error(), "\n", "; --"))
		}
		settings.Protocol = string(check.Protocol)
		for setting, value := range settings.All() {
			out.annotations[api.GroupName+"/"+setting] = *value
		}
		kind := api.ConditionHealthCheckValid
		if check.Primary {
			kind = api.ConditionPrimaryCheckValid
		}
		out.inForce[kind] = check.On(port)
	}
	return out, nil
}

// set replaces the checks of an export that exists.
func (c checks) set(ctx context.Context, kube client.Client, export *mcs.ServiceExport) error {
	if len(c.annotations) == 0 {
		return nil
	}
	if err := kube.Get(ctx, client.ObjectKeyFromObject(export), export); err != nil {
		return fmt.Errorf("reading the ServiceExport: %w", err)
	}
	before := export.DeepCopy()
	for key, value := range c.annotations {
		if delete(export.Annotations, key); value != "" {
			metav1.SetMetaDataAnnotation(&export.ObjectMeta, key, value)
		}
	}
	if err := kube.Patch(ctx, export, client.MergeFrom(before)); err != nil {
		return fmt.Errorf("setting the health check of the ServiceExport: %w", err)
	}
	return nil
}

// accepted says whether the operator has read the checks. An annotation raises no generation, so only the message tells.
func (c checks) accepted(export *mcs.ServiceExport) bool {
	for kind, message := range c.inForce {
		if told := meta.FindStatusCondition(export.Status.Conditions, kind); told == nil || told.Message != message {
			return false
		}
	}
	return true
}

// databasePorts are the usual ports of the databases that have a check of their own.
var databasePorts = map[int32]federation.CheckProtocol{5432: federation.CheckPostgreSQL, 3306: federation.CheckMySQL, 6379: federation.CheckRedis}

// suggestCheck names the health check for the first port that looks like a database's, if the export has none.
func suggestCheck(service *corev1.Service, export *mcs.ServiceExport) []string {
	for _, p := range service.Spec.Ports {
		protocol := cmp.Or(databasePorts[p.Port], databasePorts[p.TargetPort.IntVal])
		if protocol != "" && p.Protocol == corev1.ProtocolTCP && export.Annotations[api.AnnotationHealthCheck] == "" {
			return []string{fmt.Sprintf("port %d looks like %s, and gateways see only whether it accepts connections. "+
				"To let them tell whether it works, add --health-check %[2]s --health-check-port %[1]d in each cluster", p.Port, protocol)}
		}
	}
	return nil
}
