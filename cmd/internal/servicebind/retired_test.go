package servicebind_test

import (
	"testing"

	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/boundservice"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/polltest"
)

func TestRetiredPodsAreNoFallback(t *testing.T) {
	r := newRig(t).boundAlways()
	r.gateways(false)
	r.awaitLocal(oldPod)

	export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
	controllertest.Delete(t, kube, export)
	r.awaitLocal(gateway)
	r.skips("are not exported", boundservice.NeedUnknown)

	polltest.Await(t, "the export to go", func() bool { return !controllertest.Exists(t, kube, export) })
	controllertest.Create(t, kube, &mcs.ServiceExport{ObjectMeta: r.meta("db")})
	r.awaitLocal(oldPod)
}

func TestBypassWorksAfterAllExportsAndImportsWerePruned(t *testing.T) {
	r := newRig(t).boundAlways()
	controllertest.Delete(t, kube, &mcs.ServiceExport{ObjectMeta: r.meta("db")})
	controllertest.Delete(t, kube, &mcs.ServiceImport{ObjectMeta: r.meta("db")})
	r.skips("unknown")
	r.bypass(boundservice.NeedUnknown)
	r.awaitLocal(oldPod)
}
