//go:build bench

package gatewaybench

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var traefikProgram = flag.String("traefik", "", "the Traefik that HTTP is compared with")

// With peerCertURI, Traefik verifies the chain and that URI. insecureSkipVerify leaves out only the host name.
const (
	traefikEgress = `http:
  routers: {all: {rule: 'PathPrefix("/")', service: next}}
  services: {next: {loadBalancer: {serversTransport: mutual, servers: [{url: "https://%s"}]}}}
  serversTransports:
    mutual: {disableHTTP2: true, maxIdleConnsPerHost: 200, insecureSkipVerify: true, peerCertURI: %q, rootCAs: [%q], certificates: [{certFile: %q, keyFile: %[4]q}]}
`
	traefikIngress = `http:
  routers: {all: {rule: 'PathPrefix("/")', service: next, tls: {}}}
  services: {next: {loadBalancer: {servers: [{url: "http://%s"}]}}}
tls:
  options: {default: {clientAuth: {clientAuthType: RequireAndVerifyClientCert, caFiles: [%q]}}}
  stores: {default: {defaultCertificate: {certFile: %q, keyFile: %[3]q}}}
`
)

// traefiks are two pairs with pooled HTTP/1.1 connections over mutual TLS: with Traefik's usual proxy, and with its
// experimental fast one. They keep no metrics and no logs.
func (w *world) traefiks() (pairs []*pair) {
	w.t.Helper()
	if _, err := os.Stat(*traefikProgram); err != nil {
		w.t.Logf("no comparison with Traefik: %v", err)
		return nil
	}
	return []*pair{w.traefik("traefik"), w.traefik("traefik_fast", "--experimental.fastProxy")}
}

func (w *world) traefik(name string, args ...string) *pair {
	w.t.Helper()
	start := func(at place, side, address string, config []byte) proxy {
		return w.run(at, *traefikProgram, append([]string{"--global.checkNewVersion=false", "--entryPoints.web.address=" + address,
			"--providers.file.watch=false", "--providers.file.filename=" + w.file(name+"-"+side+".yaml", config)}, args...)...)
	}
	from, to := w.credentials(west), w.credentials(east)
	p := &pair{name: name}
	p.address, p.ingress = w.addresses()
	p.receive = start(w.east, "ingress", p.ingress, fmt.Appendf(nil, traefikIngress, w.endpoint, to.root, to.both))
	p.egress = start(w.west, "egress", p.address, fmt.Appendf(nil, traefikEgress, p.ingress, id(east, identity.RoleGateway).String(), from.root, from.both))
	polltest.Eventually(w.t, time.Minute, func() string { // it listens before it has read its routes
		c, err := w.west.dial(w.t.Context(), p.address)
		if err == nil {
			err = fetchOnce(c, bufio.NewReader(c))
			_ = c.Close()
		}
		if err != nil {
			return fmt.Sprint(name, ": ", err)
		}
		return ""
	})
	return p
}

func (c costs) compareWithTraefiks(workload string) {
	for _, who := range []string{"traefik", "traefik_fast"} {
		if len(c[who]) > 0 {
			line(workload+"_"+who+"_cpu_ratio", c.ratio(who), "ratio")
		}
	}
}
