package gateway

import (
	"crypto/x509"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// registerCertificateMetrics shows the age of the certificate in use, which may be older than the one in
// the Secret. Without a certificate the values are NaN.
func registerCertificateMetrics(reg prometheus.Registerer, source *identity.Source) {
	gauge := func(name, help string, value func(*x509.Certificate) float64) {
		promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			pair, err := source.Certificate()
			if err != nil {
				return math.NaN()
			}
			return value(pair.Leaf)
		})
	}
	gauge("causeway_gateway_certificate_expiry_timestamp_seconds", "When the gateway's certificate expires, in Unix time.",
		func(c *x509.Certificate) float64 { return float64(c.NotAfter.Unix()) })
	gauge("causeway_gateway_certificate_lifetime_used_ratio", "Share of a certificate's lifetime that has passed.",
		func(c *x509.Certificate) float64 {
			return time.Since(c.NotBefore).Seconds() / max(c.NotAfter.Sub(c.NotBefore).Seconds(), 1)
		})
}
