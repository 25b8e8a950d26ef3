package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

const validityUsage = "lifetime of new certificates, at least 1h and at most that of their CA (default: until the CA expires; 90 days for a new CA)"

func (c *certs) checkValidity() error {
	if c.validity != 0 && c.validity < time.Hour {
		return fmt.Errorf("--validity %s: want 1h or more", c.validity)
	}
	return nil
}

// issue makes a certificate and remembers its end.
func (c *certs) issue(ca *pki.Authority, s pki.Subject) (pki.KeyPair, error) {
	pair, err := ca.Issue(s)
	if err == nil {
		c.issued = sooner(c.issued, pair.Ends)
	}
	return pair, err
}

// first is when the first of all that is known here ends.
func (c *certs) first() time.Time { return sooner(c.issued, c.ends) }

// until says how long all this works, and who has to learn of what.
func (c *certs) until() string {
	var out []string
	if len(c.renamed) > 0 {
		out = append(out, fmt.Sprintf("the store's certificate now also names %s: copy store/tls.crt and tls.key to every member; no restart is needed", strings.Join(c.renamed, ", ")))
	}
	ends := c.ends.UTC().Format(time.DateOnly)
	if !c.issued.IsZero() && c.issued.Before(c.ends) {
		out = append(out, fmt.Sprintf("the new certificates expire on %s: renew them before then. The CAs in %s expire on %s", c.issued.UTC().Format(time.DateOnly), c.out, ends))
	} else {
		out = append(out, fmt.Sprintf("the CAs in %s, and all certificates that they sign, expire on %s: before then, create new ones in another directory", c.out, ends))
	}
	return strings.Join(out, "\n")
}

// sooner is the earlier of two times; a zero time is none.
func sooner(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
