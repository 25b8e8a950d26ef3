package schema

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

func TestACopyOfARefusedSpecKeepsItsGeneration(t *testing.T) {
	source := federation.UnacceptedOf(federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"})
	data, err := EncodeSharedAccess(access.Shared{Residencies: []federation.ResidencyCopy{{Source: source, Generation: 2}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeSharedAccess(Ref{}, data); err != nil || len(got.Residencies) != 1 || got.Residencies[0].Generation != 2 {
		t.Errorf("got %+v, %v", got.Residencies, err)
	}
}
