package rendezvous

import (
	"net/netip"
	"testing"
)

func TestARankingRemembersABoundedNumberOfClients(t *testing.T) {
	var r Ranking
	r.Set([]string{"10.1.0.1:80", "10.1.0.2:80"})
	for i := range byte(200) {
		r.Top(nil, Client{Addr: netip.AddrFrom4([4]byte{10, 0, 0, i})})
	}
	if got, want := len(r.clients), 2*clientsPerEndpoint; got != want {
		t.Errorf("%d clients are remembered, want %d", got, want)
	}
}
