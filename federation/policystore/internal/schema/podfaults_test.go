package schema

import (
	"bytes"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestPodFaultsEndWithAnOlderGatewayOrLeader(t *testing.T) {
	encode := func(able bool, old []byte) []byte {
		value, err := EncodeMember(federation.Member{InstanceID: "a", Epoch: 7, PodFaults: able}, old)
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	current := encode(true, nil)
	for name, c := range map[string]struct {
		value []byte
		want  bool
	}{
		"this release":     {current, true},
		"an older gateway": {encode(false, current), false},
		"an older leader, which keeps unknown fields": {bytes.Replace(current, []byte(`"epoch":7`), []byte(`"epoch":8`), 1), false},
	} {
		if m, err := DecodeMember(Ref{}, c.value); err != nil || m.PodFaults != c.want {
			t.Errorf("%s: PodFaults is %t, %v", name, m.PodFaults, err)
		}
	}
}
