package share

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestANamespaceOfLeakingServicesLeavesOthersAShare(t *testing.T) {
	var counts Counts
	free := 10_000
	leak := func(namespace, name string) (got int) {
		for k := KeyOf(federation.ServiceName{Namespace: namespace, Name: name}); counts.Held(k).Fits(free); got++ {
			counts.Add(k, 1)
			free--
		}
		return got
	}
	got := []int{leak("a", "1"), leak("a", "2"), leak("a", "3"), leak("b", "1"), leak("c", "1")}
	if want := []int{9000, 500, 0, 450, 45}; !slices.Equal(got, want) {
		t.Errorf("the services have got %v, want %v", got, want)
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	counts, service := new(Counts), federation.ServiceName{Namespace: "shop", Name: t.Name()}
	if n := testing.AllocsPerRun(10, func() { counts.Add(KeyOf(service).From("us-east"), 1) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
