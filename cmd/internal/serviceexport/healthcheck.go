package serviceexport

import (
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

// healthCheck is one that the command asks for. The zero value leaves the export's check as it is.
type healthCheck struct {
	annotations map[string]string // an empty value is removed
	// inForce is how the operator's condition describes it.
	inForce string
}

func parseCheck(settings federation.HealthCheckSettings, service *corev1.Service) (healthCheck, error) {
	if settings == (federation.HealthCheckSettings{}) {
		return healthCheck{}, nil
	}
	var tcp []federation.ExportedPort
	for _, p := range service.Spec.Ports {
		if p.Protocol == corev1.ProtocolTCP {
			tcp = append(tcp, federation.ExportedPort{Name: p.Name, Port: uint16(p.Port)}) //nolint:gosec // a port
		}
	}
	check, port, err := settings.Parse(tcp)
	if err != nil {
		return healthCheck{}, fmt.Errorf("nothing is changed: --%s", strings.ReplaceAll(err.Error(), "\n", "; --"))
	}
	return healthCheck{inForce: fmt.Sprintf("%s on port %d", check, port), annotations: map[string]string{
		api.AnnotationHealthCheck: string(check.Protocol), api.AnnotationHealthCheckPort: settings.Port, api.AnnotationHealthCheckPath: settings.Path,
		api.AnnotationHealthCheckService: settings.Service, api.AnnotationHealthCheckInterval: settings.Interval,
	}}, nil
}

// set replaces the check of an export that exists.
func (h healthCheck) set(ctx context.Context, kube client.Client, export *mcs.ServiceExport) error {
	if h.annotations == nil {
		return nil
	}
	if err := kube.Get(ctx, client.ObjectKeyFromObject(export), export); err != nil {
		return fmt.Errorf("reading the ServiceExport: %w", err)
	}
	before := export.DeepCopy()
	for key, value := range h.annotations {
		if delete(export.Annotations, key); value != "" {
			metav1.SetMetaDataAnnotation(&export.ObjectMeta, key, value)
		}
	}
	if err := kube.Patch(ctx, export, client.MergeFrom(before)); err != nil {
		return fmt.Errorf("setting the health check of the ServiceExport: %w", err)
	}
	return nil
}

// accepted says whether the operator has read the check. An annotation raises no generation, so only the message tells.
func (h healthCheck) accepted(export *mcs.ServiceExport) bool {
	c := meta.FindStatusCondition(export.Status.Conditions, api.ConditionHealthCheckValid)
	return h.annotations == nil || c != nil && c.Message == h.inForce
}
