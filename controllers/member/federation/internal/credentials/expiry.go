package credentials

import (
	"fmt"
	"strings"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// Fresh returns the condition CertificatesFresh for the certificates in use.
func Fresh(all []rotation.Certificate, now time.Time) finding.Finding {
	if len(all) == 0 {
		return finding.Pending("no certificate is in use yet")
	}
	reason := api.ReasonCertificateExpiring
	var lines []string
	for _, c := range all {
		if !c.Expiring(now) {
			continue
		}
		verb := "expires"
		if !now.Before(c.NotAfter) {
			reason, verb = api.ReasonCertificateExpired, "expired"
		}
		lines = append(lines, fmt.Sprintf("the %s certificate %q %s at %s: %s", c.Role, c.Name, verb, c.NotAfter.Format(time.RFC3339), c.Remedy()))
	}
	if len(lines) == 0 {
		return finding.True(api.ReasonCertificatesFresh, "no CA and no certificate of the policy store has passed 80 % of its life")
	}
	return finding.False(reason, strings.Join(lines, "; "))
}
