package dispatch

import (
	"net"
	"testing"
)

type from struct {
	net.Conn
	addr net.TCPAddr
}

func (f from) RemoteAddr() net.Addr { return &f.addr }

func TestAHostWithManyAddressesIsOneSource(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.7":          "192.0.2.7",
		"::ffff:192.0.2.7":   "192.0.2.7",
		"2001:db8:1:2::7":    "2001:db8:1:2::",
		"2001:db8:1:2:3::99": "2001:db8:1:2::",
		"2001:db8:1:3::7":    "2001:db8:1:3::",
	} {
		if got := sourceOf(from{addr: net.TCPAddr{IP: net.ParseIP(address), Port: 1}}); got.String() != want {
			t.Errorf("%s counts for %s, want %s", address, got, want)
		}
	}
}
