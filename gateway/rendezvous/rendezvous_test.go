package rendezvous

import (
	"net/netip"
	"testing"
)

// Gateways of different versions must send a client to the same place.
func TestScoresNeverChange(t *testing.T) {
	for address, want := range map[string]uint64{"10.0.0.7": 0x7a264a5640044378, "::ffff:10.0.0.7": 0x7a264a5640044378, "2001:db8::7": 0x92dd083897d520b6} {
		if got := (Client{Cluster: "eu-west", Addr: netip.MustParseAddr(address)}).Score("10.1.0.4"); got != want {
			t.Errorf("%s scores %#x, want %#x", address, got, want)
		}
	}
}
