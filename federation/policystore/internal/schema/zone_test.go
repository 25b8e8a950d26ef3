package schema

import (
	"encoding/json"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTheDrainOfAZoneIsNotStoredAsThatOfItsCluster(t *testing.T) {
	at := Ref{Cluster: "a", Name: "night"}
	d := federation.Drain{ID: federation.PolicyID{Origin: "a", Name: "night"}, Zone: "z1", Cluster: "b", Revision: 7}
	text, err := EncodeDrain(d, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeDrain(at, text, 7); err != nil || got != d {
		t.Fatalf("%+v, %v", got, err)
	}
	var earlier struct{ Region, Cluster string }
	if err := json.Unmarshal(text, &earlier); err != nil || earlier.Region+earlier.Cluster != "" {
		t.Errorf("beside the zone, the value has %+v, %v", earlier, err)
	}

	d.Zone = ""
	if text, err = EncodeDrain(d, text); err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeDrain(at, text, 7); err != nil || got != d {
		t.Errorf("a cluster's drain over a zone's: %+v, %v", got, err)
	}
}
