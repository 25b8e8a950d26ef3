package schema

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestARegistrationHasTheLevelOfItsLastLeader(t *testing.T) {
	current, err := EncodeMember(federation.Member{InstanceID: "a", Epoch: 7, Level: federation.CurrentLevel}, nil)
	if err != nil {
		t.Fatal(err)
	}
	// A leader writes its epoch into the fields that it knows, and keeps the others.
	next := bytes.ReplaceAll(current, []byte(`poch":7`), []byte(`poch":8`))
	keeping := func(fields string) []byte {
		return regexp.MustCompile(`("(?:`+fields+`)Epoch"):8`).ReplaceAll(next, []byte("$1:7"))
	}
	for name, c := range map[string]struct {
		value []byte
		want  federation.Level
	}{
		"this release":        {current, federation.CurrentLevel},
		"a rollback to 0.9.0": {keeping("level"), 9},
		"a rollback to 0.8.0": {keeping("level|near|cookies"), 0},
	} {
		m, err := DecodeMember(Ref{}, c.value)
		if err != nil || m.Level != c.want || m.Outdated() != (c.want == 0) {
			t.Errorf("%s: level %d, outdated: %t, %v", name, m.Level, m.Outdated(), err)
		}
	}
}
