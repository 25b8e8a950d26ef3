package rotation_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestARootIsInUseOnceAClusterOfTheSameTrustDomainActivatesIt(t *testing.T) {
	for name, c := range map[string]struct {
		peer rotation.Peer
		uses bool
	}{
		"publishing":     {rotation.Peer{Domain: "shared", Statement: rotation.Statement{Root: "old", Kind: rotation.Root, Phase: rotation.Publish}}, false},
		"activating":     {rotation.Peer{Domain: "shared", Statement: rotation.Statement{Root: "old", Kind: rotation.Root, Phase: rotation.Activate}}, true},
		"activated":      {rotation.Peer{Domain: "shared", Statement: rotation.Statement{Root: "new"}}, true},
		"its own leaves": {rotation.Peer{Domain: "shared", Statement: rotation.Statement{Root: "old", Kind: rotation.Leaf, Phase: rotation.Activate}}, false},
		"another domain": {rotation.Peer{Domain: "other", Statement: rotation.Statement{Kind: rotation.Root, Phase: rotation.Activate}}, false},
	} {
		if _, uses := (rotation.Audience{Domain: "shared", Peers: []rotation.Peer{c.peer}}).UsesRoot("new"); uses != c.uses {
			t.Errorf("%s: %t, want %t", name, uses, c.uses)
		}
	}
}
