package healthlog

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// fetch merges what dst lacks of cluster a, except for batches of other keys than trusted.
func fetch(t *rapid.T, dst, src *Log, trusted *tls.Certificate, now time.Duration) {
	missing, _ := src.Missing(dst.Position("a"), staleTicks, now)
	for _, e := range missing {
		id, payload, err := Split(e.Signed)
		if err != nil {
			t.Fatal(err)
		}
		b, err := DecodeBatch(payload, testLimits.Services)
		if err != nil {
			t.Fatal(err)
		}
		if id == KeyOf(trusted.Certificate[0]) {
			dst.Merge("a", e.Signed, b, 0, now)
		}
	}
}

func TestPropertyANewReaderNeedsOnlyTheNewestKey(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	certs := []*tls.Certificate{issue(t, ca, "a"), issue(t, ca, "a"), issue(t, ca, "a")}
	rapid.Check(t, func(t *rapid.T) {
		var cert *tls.Certificate
		owner := NewWriter("a", 1, New(testLimits, time.Hour), func() (*tls.Certificate, error) { return cert, nil })
		relay, now := New(testLimits, time.Hour), time.Duration(0)
		for range rapid.IntRange(1, 8).Draw(t, "steps") {
			now += rapid.SampledFrom([]time.Duration{time.Second, ChainLength * Tick}).Draw(t, "pause")
			cert = certs[rapid.IntRange(0, len(certs)-1).Draw(t, "key")]
			health := map[federation.ServicePort]federation.Health{}
			for port := range rapid.Uint16Range(0, 3).Draw(t, "ports") {
				health[federation.ServicePort{Service: wirePort.Service, Port: port + 1}] = federation.Health{Ready: rapid.Uint32Range(0, 1).Draw(t, "ready"), Total: 1}
			}
			_, err := owner.Publish(health, true, now)
			if err == nil && owner.RefreshDue(now) {
				_, err = owner.Refresh(now)
			}
			if err != nil {
				t.Fatal(err)
			}
			if rapid.Bool().Draw(t, "the relay is cut off") {
				continue
			}
			fetch(t, relay, owner.log, cert, now)
			for name, src := range map[string]*Log{"the owner": owner.log, "a relay": relay} {
				reader := New(testLimits, time.Hour)
				fetch(t, reader, src, cert, now)
				if d := cmp.Diff(visible(owner.log, now), visible(reader, now)); d != "" || reader.NeedsRepair("a") {
					t.Fatalf("a new reader does not get all records from %s:\n%s", name, d)
				}
			}
		}
	})
}
