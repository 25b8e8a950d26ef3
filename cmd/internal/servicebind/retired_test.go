package servicebind_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/internal/polltest"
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

func TestBypassNeedsNoOperatorToHaveSeenTheService(t *testing.T) {
	r := newSerialRig(t).unrestricted()
	r.boundInGit = true
	controllertest.Create(t, kube, r.selecting("primary", "old"))
	r.exportFrom("primary")
	polltest.Await(t, "the export to lack its Service, and primary to have its pod", func() bool {
		export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
		return controllertest.Exists(t, kube, export) && meta.IsStatusConditionFalse(export.Status.Conditions, string(mcs.ServiceExportConditionValid)) &&
			r.readyBehind("primary") == oldPod
	})
	r.stop()
	r.must(syncs["server-side"](r, "old"))
	r.bypass()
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
