package schema

import (
	"bytes"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTransitEndsWithItsSettingOrItsEpoch(t *testing.T) {
	encode := func(on bool, old []byte) []byte {
		value, err := EncodeMember(federation.Member{InstanceID: "a", Epoch: 7, Transit: on}, old)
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
		"never set":                  {encode(false, nil), false},
		"set":                        {current, true},
		"switched off":               {encode(false, current), false},
		"on again":                   {encode(true, encode(false, current)), true},
		"kept from an earlier epoch": {bytes.Replace(current, []byte(`"epoch":7`), []byte(`"epoch":8`), 1), false},
	} {
		if m, err := DecodeMember(Ref{}, c.value); err != nil || m.Transit != c.want {
			t.Errorf("%s: Transit is %t, %v", name, m.Transit, err)
		}
	}
}
