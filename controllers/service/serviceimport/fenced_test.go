package serviceimport

import (
	"testing"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
)

func TestAnImportIsLabelledWhileItsServiceIsFenced(t *testing.T) {
	r := newRig(t)
	for _, fence := range []federation.Fence{{}, {State: federation.FenceClosed}, {}} {
		r.fake.view.Exports[r.name][0].Fence = fence
		if r.reconcile(); boundservice.Fenced(r.get()) != fence.IsSet() {
			t.Errorf("with %v the labels are %v", fence, r.get().Labels)
		}
	}
}
