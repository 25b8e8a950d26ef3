package schema

import (
	"bytes"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestARegistrationHasTheLevelOfItsLastLeader(t *testing.T) {
	encode := func(level federation.Level) []byte {
		value, err := EncodeMember(federation.Member{InstanceID: "a", Epoch: 7, Level: level}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	current := encode(federation.CurrentLevel)
	for name, c := range map[string]struct {
		value []byte
		want  federation.Level
	}{
		"this release":              {current, federation.CurrentLevel},
		"the latest release":        {encode(federation.MinLevel), federation.MinLevel},
		"a lower level":             {encode(federation.MinLevel - 1), federation.MinLevel - 1},
		"no level":                  {encode(0), 0},
		"an earlier leader's level": {bytes.Replace(current, []byte(`"epoch":7`), []byte(`"epoch":8`), 1), 0},
	} {
		m, err := DecodeMember(Ref{}, c.value)
		if err != nil || m.Level != c.want || m.Outdated() != (c.want < federation.MinLevel) {
			t.Errorf("%s: level %d, outdated: %t, %v", name, m.Level, m.Outdated(), err)
		}
	}
}
