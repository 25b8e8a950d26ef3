package check

import (
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/httpport"
)

// checkProtocols points out the import's ports that look like HTTP and are carried as TCP. It is a guess, so it is advisory.
func checkProtocols(j judge, imported *mcs.ServiceImport) (out []Result) {
	if export := j.Service.Export.Value; export != nil && export.Annotations[api.AnnotationHTTP] == api.HTTPPassthrough {
		return nil
	}
	for _, p := range imported.Spec.Ports {
		if finding, remedy := (httpport.Port{Name: p.Name, Number: p.Port, Protocol: p.Protocol, AppProtocol: p.AppProtocol}).Hint(); finding != "" {
			r := serviceProtocol.warn("%s", finding).fix("%s Ignore this if the export is Passthrough.", remedy)
			r.Advisory = true
			out = append(out, r)
		}
	}
	return out
}
