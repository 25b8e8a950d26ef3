package socket

import (
	"encoding/hex"
	"net"
	"net/netip"
	"testing"
)

// The layout is that of the specification's section 2.2.
func TestHeader(t *testing.T) {
	const start = "0d0a0d0a000d0a515549540a"
	for name, c := range map[string]struct {
		from, to, want string
	}{
		"IPv4":    {"10.1.2.3:4660", "10.4.5.6:80", "2111000c" + "0a010203" + "0a040506" + "1234" + "0050"},
		"mapped":  {"[::ffff:10.1.2.3]:4660", "10.4.5.6:80", "2111000c" + "0a010203" + "0a040506" + "1234" + "0050"},
		"IPv6":    {"[2001:db8::1]:4660", "[2001:db8::2]:80", "21210024" + "20010db8000000000000000000000001" + "20010db8000000000000000000000002" + "1234" + "0050"},
		"mixed":   {"10.1.2.3:4660", "[2001:db8::2]:80", "21210024" + "00000000000000000000ffff0a010203" + "20010db8000000000000000000000002" + "1234" + "0050"},
		"unknown": {"", "10.4.5.6:80", "20000000"},
	} {
		var from netip.AddrPort
		if c.from != "" {
			from = netip.MustParseAddrPort(c.from)
		}
		got := hex.EncodeToString(ProxyHeader(from, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.to))))
		if got != start+c.want {
			t.Errorf("%s: got\n%s, want\n%s", name, got, start+c.want)
		}
	}
}
