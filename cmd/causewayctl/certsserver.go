package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// store makes the policy store's server certificate. One that is there is kept, unless it lacks
// one of the hosts: then it is made again, with the names that it has and those.
func (c *certs) store(ca *pki.Authority, made *[]string) error {
	file := filepath.Join(c.out, "store", "tls.crt")
	hosts := slices.Clone(c.storeHosts)
	if exists(file) {
		cert, err := readCert(file)
		if err != nil {
			return err
		}
		missing := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return cert.VerifyHostname(host) == nil })
		if len(missing) == 0 {
			return nil
		}
		if err := signedBy(ca, cert); err != nil {
			return fmt.Errorf("%s does not name %s, and was not issued by the CA in %s: have its own CA issue one with these names: %w", file, missing, c.out, err)
		}
		hosts = append(slices.Clone(cert.DNSNames), missing...)
		for _, addr := range cert.IPAddresses {
			hosts = append(hosts, addr.String())
		}
		c.renamed = missing
	}
	subject := pki.Subject{CommonName: admin.ServerUser}
	for _, host := range hosts {
		if a, err := netip.ParseAddr(host); err == nil {
			subject.Addrs = append(subject.Addrs, a)
		} else {
			subject.DNSNames = append(subject.DNSNames, host)
		}
	}
	pair, err := c.issue(ca, subject)
	if err != nil {
		return err
	}
	return c.write(made, map[string][]byte{"store/tls.crt": pair.CertPEM, "store/tls.key": pair.KeyPEM, "store/ca.crt": ca.CertPEM})
}

func readCert(file string) (*x509.Certificate, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s holds no certificate", file)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return cert, nil
}

func signedBy(ca *pki.Authority, cert *x509.Certificate) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.CertPEM)
	_, err := cert.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: cert.NotBefore, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}
