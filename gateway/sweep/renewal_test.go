package sweep

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

func TestCertificateThatHasOnlyRunOutCutsNoStreamOfAPeerWithTheNextOne(t *testing.T) {
	end := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Raw: []byte("leaf"), NotAfter: end}}}
	east := identity.ID{Cluster: "us-east"}
	for name, c := range map[string]struct {
		after     time.Duration
		next      bool  // east has proved itself by another one
		untrusted error // by what we trust now, whatever the time
		forbidden error
		goesOn    bool
	}{
		"the peer has the next one":     {after: time.Hour, next: true, goesOn: true},
		"it may still prove the next":   {after: renewalGrace - 1, goesOn: true},
		"it has none":                   {after: renewalGrace},
		"it has not run out":            {after: 0, next: true},
		"its authority is gone too":     {after: time.Second, next: true, untrusted: identity.ErrUntrusted},
		"its cluster is no member more": {after: time.Second, next: true, forbidden: identity.ErrForbidden},
	} {
		r := reviewer{
			identify: func(tls.ConnectionState) (identity.ID, error) { return identity.ID{}, identity.ErrUntrusted },
			allowed:  func(identity.ID) error { return c.forbidden },
			now:      end.Add(c.after),
			rested:   func([]*x509.Certificate) (identity.ID, error) { return east, c.untrusted },
			proven:   func() map[identity.ID]bool { return map[identity.ID]bool{east: c.next} },
		}
		if err := r.verify(state); err == nil || errors.Is(err, tunnel.ErrOld) != c.goesOn {
			t.Errorf("%s: %v, want its streams to go on: %t", name, err, c.goesOn)
		}
	}
}
