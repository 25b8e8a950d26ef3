package builtinstore

import "testing"

func TestOnlyAHostAndAPortAreTakenFromGossip(t *testing.T) {
	for address, want := range map[string]bool{
		"192.0.2.1:15443": true, "[2001:db8::1]:15443": true, "Gateway.example.org.:443": true,
		"": false, "192.0.2.1": false, ":15443": false, "example.org:0": false, "example.org:65536": false, "example.org:https": false,
		"a,b:1": false, "user@example.org:1": false, "example.org/path:1": false, "[example.org]:1": false, "[fe80::1%eth0]:1": false,
		"gateway-0.outbound-only.invalid.:15443": false,
	} {
		if got := dialable(address); got != want {
			t.Errorf("dialable(%q) = %t, want %t", address, got, want)
		}
	}
}
