package tunnel

import (
	"errors"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
)

func TestAPeerBelowTheLevelIsRefused(t *testing.T) {
	for fixture, level := range map[string]federation.Level{"hello-data": 0, "hello-pods": 0, "hello-shares": 0, "hello-flags": 0, "hello-level": 10, "hello-reserved": 11} {
		hello, err := DecodeHello(wiretest.Bytes(t, fixture, nil)[HeaderLen:])
		if err != nil || hello.Level != level {
			t.Errorf("%s has the level %d, want %d: %v", fixture, hello.Level, level, err)
		}
		hello.Cluster = "peer"
		served := false
		cause := play(t, script(AppendFrame(nil, TypeHello, 0, hello.Append(nil))).open(1), true, func(in *Incoming) {
			served = true
			_ = in.Nack(Refused)
		})
		if outdated := level < federation.MinLevel; errors.Is(cause, ErrOutdated) != outdated || served == outdated {
			t.Errorf("%s: served: %t, and the tunnel has ended with %v", fixture, served, cause)
		}
	}
}
