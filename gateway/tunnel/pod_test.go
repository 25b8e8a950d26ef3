package tunnel

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
)

var podOpen = Open{Port: sampleOpen.Port, Budget: 150 * time.Millisecond, Sent: time.Second, Client: netip.MustParseAddrPort("10.0.0.7:40000"), Pod: "db-0"}

func TestWirePayloadsOfPodsMeanTheSame(t *testing.T) {
	if o, err := DecodeOpen(wiretest.Bytes(t, "open-pod", nil)[HeaderLen:]); err != nil || o != podOpen {
		t.Errorf("open-pod: %+v, %v", o, err)
	}
}

func TestOpenWhosePodIsCutOrEmptyIsMalformed(t *testing.T) {
	whole := podOpen.Append(nil)
	name := len(whole) - len(podOpen.Pod)
	for _, payload := range [][]byte{whole[:name-1], whole[:name], whole[:len(whole)-1], append(whole[:name-1:name-1], 0)} {
		if o, err := DecodeOpen(payload); !errors.Is(err, ErrBadFrame) {
			t.Errorf("%x reads as %+v, %v", payload, o, err)
		}
	}
}
