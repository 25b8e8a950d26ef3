//go:build bench

package gatewaybench

import (
	"fmt"
	"os/exec"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// credentials are a proxy's files: certificate with chain, key, both in one, and root.
type credentials struct{ cert, key, both, root string }

func (w *world) credentials(c federation.ClusterName) credentials {
	cert, key := w.ca.Issue(id(c, identity.RoleGateway))
	name := string(c) + "/"
	return credentials{w.file(name+"tls.crt", cert), w.file(name+"tls.key", key), w.file(name+"both.pem", cert, key), w.file(name+"ca.crt", w.ca.Bundle())}
}

func (w *world) find(program string) string {
	w.t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program)
	}
	if err != nil {
		w.t.Skipf("%s is not installed: apt-get install haproxy nginx-light libnginx-mod-stream nghttp2-client", program)
	}
	return path
}

func (w *world) addresses() (client, ingress string) {
	w.t.Helper()
	client, err := w.west.free()
	if err == nil {
		ingress, err = w.east.free()
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return client, ingress
}

const haproxyCommon = `global
  nbthread 2
  maxconn 9900
  ssl-default-bind-options ssl-min-ver TLSv1.3
  ssl-default-server-options ssl-min-ver TLSv1.3
defaults
  mode tcp
  timeout connect 10s
  timeout client 1h
  timeout server 1h
`

// haproxy resumes its sessions with the server by itself.
func (w *world) haproxy() *pair {
	w.t.Helper()
	from, to := w.credentials(west), w.credentials(east)
	const mutual = "ssl verify required ca-file %s crt %s"
	return w.haproxies("haproxy", fmt.Sprintf(mutual, from.root, from.both), fmt.Sprintf(mutual, to.root, to.both))
}

// cleartext is haproxy's pair without any TLS: what two proxies take on this machine that do
// nothing but pass bytes on. It needs two round trips.
func (w *world) cleartext() *pair { return w.haproxies("cleartext", "", "") }

// haproxies starts a pair with options for both ends of the connections between them.
func (w *world) haproxies(name, dialled, accepted string) *pair {
	w.t.Helper()
	program := w.find("haproxy")
	client, ingress := w.addresses()
	const relay = haproxyCommon + "listen relay\n  bind %s %s\n  server next %s %s\n"
	egress := w.file(name+"-egress.cfg", fmt.Appendf(nil, relay, client, "", ingress, dialled))
	receive := w.file(name+"-ingress.cfg", fmt.Appendf(nil, relay, ingress, accepted, w.endpoint, ""))
	p := &pair{name: name, address: client, ingress: ingress}
	p.receive = w.run(w.east, program, "-db", "-f", receive)
	p.egress = w.run(w.west, program, "-db", "-f", egress)
	w.await(client)
	return p
}

const nginxCommon = `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
daemon off;
worker_processes 2;
worker_rlimit_nofile 20000;
error_log stderr error;
pid %s.pid;
events { worker_connections 19000; }
`

// nginx cannot verify a server's certificate that names no host: its egress is spared that.
func (w *world) nginx() *pair {
	w.t.Helper()
	program := w.find("nginx")
	client, ingress := w.addresses()
	from, to := w.credentials(west), w.credentials(east)
	egress := w.file("nginx-egress.conf", []byte(fmt.Sprintf(nginxCommon, w.dir+"/nginx-egress")+fmt.Sprintf(`stream { server {
  listen %s backlog=4096; tcp_nodelay on; proxy_timeout 1h;
  proxy_pass %s;
  proxy_ssl on; proxy_ssl_protocols TLSv1.3; proxy_ssl_session_reuse on; proxy_ssl_conf_command Groups X25519;
  proxy_ssl_certificate %s; proxy_ssl_certificate_key %s;
} }
`, client, ingress, from.cert, from.key)))
	receive := w.file("nginx-ingress.conf", []byte(fmt.Sprintf(nginxCommon, w.dir+"/nginx-ingress")+fmt.Sprintf(`stream { server {
  listen %s ssl backlog=4096; tcp_nodelay on; proxy_timeout 1h;
  proxy_pass %s;
  ssl_protocols TLSv1.3; ssl_session_cache shared:bench:10m; ssl_session_tickets on; ssl_ecdh_curve X25519;
  ssl_certificate %s; ssl_certificate_key %s;
  ssl_client_certificate %s; ssl_verify_client on; ssl_verify_depth 3;
} }
`, ingress, w.endpoint, to.cert, to.key, to.root)))
	p := &pair{name: "nginx", address: client, ingress: ingress}
	p.receive = w.run(w.east, program, "-p", w.dir, "-c", receive)
	p.egress = w.run(w.west, program, "-p", w.dir, "-c", egress)
	w.await(client)
	return p
}
