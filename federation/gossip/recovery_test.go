package gossip

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestEveryMemberHearsOfARecoveryOrThatThereWasNone(t *testing.T) {
	_, seats := four(t)
	seats[0].PublishLegs(nil)
	federate(t, seats...)
	for _, want := range []federation.Recovery{{}, {Number: 2, Host: "us-west"}} {
		seats[0].SetRecovery(want)
		for _, s := range seats[1:] {
			await(t, "the word of "+string(seats[0].cluster), func() bool {
				got, told := s.Recoveries()[seats[0].cluster]
				return told && got == want
			})
		}
	}
	var sent atomic.Int64
	sent.Store(int64(seats[1].now() - time.Minute))
	seats[1].legs.noteRecovery(seats[2].cluster, toldRecovery{sent: &sent})
	if _, counts := seats[1].Recoveries()[seats[2].cluster]; counts {
		t.Error("a word that has waited on its connection for a minute counts")
	}
}
