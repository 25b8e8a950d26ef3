package faults

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// ctl runs causewayctl in a cluster, and ends the row if it fails.
func (x *strike) ctl(cluster string, args ...string) string {
	x.t.Helper()
	in := func(ctx context.Context, args ...string) (string, error) {
		return x.Ctl(ctx, x.cluster(cluster), args...)
	}
	return story.Ctl(in).With(args[1:]...).Run(x.t, args[0])
}

// calling returns what became of the consumer's requests while f ran, and for a while before and after.
func (x *strike) calling(every time.Duration, f func()) []load.Result {
	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	defer func() { cancel(); wg.Wait() }()
	r := &load.Recorder{Every: every, Timeout: within(patience), Do: x.clients[consumer].Request}
	wg.Go(func() { r.Run(ctx) })
	<-time.After(steady) // the load is the measurement, here and below
	x.fault = time.Now()
	f()
	<-time.After(steady)
	cancel()
	wg.Wait()
	keep(x.t, fmt.Sprintf("row-%d-%s-%s.csv", x.row, x.name, consumer), func(f *os.File) error { return load.WriteCSV(f, x.fault, r.Results()) })
	return r.Results()
}

// keyPair is the certificate and key in one of a cluster's Secrets.
func (x *strike) keyPair(cluster, name string) pki.KeyPair {
	return pki.KeyPair{CertPEM: x.secret(cluster, name, "tls.crt"), KeyPEM: x.secret(cluster, name, "tls.key")}
}

// plainTLS calls the shop through a gateway of a cluster with a gateway's certificate, in a new handshake.
func (x *strike) plainTLS(cluster string, pair pki.KeyPair) error {
	cert, err := tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)
	x.must(err)
	raw, err := x.cluster(cluster).Site.Dial(x.ctx, "tcp", x.gateway(cluster))
	x.must(err)
	defer func() { _ = raw.Close() }()
	x.must(raw.SetDeadline(time.Now().Add(within(patience))))
	conn := tls.Client(raw, &tls.Config{
		ServerName: "checkout.shop.svc.clusterset.local", InsecureSkipVerify: true, //nolint:gosec // the server's verdict on the client is under test
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
	})
	_, err = request(conn, "/")
	return err
}

// request sends a GET, and returns the connection's reader behind the status line of a good answer.
func request(conn net.Conn, target string) (io.Reader, error) {
	if _, err := io.WriteString(conn, "GET "+target+" HTTP/1.1\r\nHost: checkout.shop.svc\r\n\r\n"); err != nil {
		return nil, err
	}
	answer := bufio.NewReader(conn)
	line, err := answer.ReadString('\n')
	if err == nil && !strings.Contains(line, "200 OK") {
		err = fmt.Errorf("the answer %q", line)
	}
	return answer, err
}

// refuses waits until a cluster refuses a certificate in a new handshake, and prints after how long.
func (x *strike) refuses(cluster string, pair pki.KeyPair, since time.Time, limit time.Duration) {
	x.t.Helper()
	eventually(x.t, time.Until(since.Add(within(limit))), func() string {
		if x.plainTLS(cluster, pair) == nil {
			return cluster + " still takes the certificate"
		}
		return ""
	})
	x.figure("certificate_refused_after", time.Since(since).Seconds(), "s")
}

// leaves checks that the first cluster took no new connection later than limit after the fault, and that
// the others served the clients from then on.
func (x *strike) leaves(results []load.Result, limit time.Duration) {
	x.t.Helper()
	var last time.Time
	for _, r := range results {
		if r.Err == nil && clusterOf(r.Served) == first {
			last = r.Scheduled
		}
	}
	if last.IsZero() {
		x.t.Fatalf("%s served nobody before the fault: the run is invalid", first)
	}
	x.figure("last_new_connection_after", last.Sub(x.fault).Seconds(), "s")
	x.figure("failed_requests", float64(load.Failed(results)), "requests")
	if last.Sub(x.fault) > within(limit) {
		x.t.Errorf("%s took a new connection %s after the fault, want none after %s", first, last.Sub(x.fault), within(limit))
	}
	if later := load.Between(results, x.fault.Add(within(limit)), time.Now()); len(later) < inARow/2 || load.Failed(later) > 0 {
		x.t.Errorf("%d of the %d requests after that failed", load.Failed(later), len(later))
	}
}

// rotateAll replaces leaves, intermediates and the root that all clusters share, under 200 requests a second.
func rotateAll(x *strike) {
	next, err := pki.NewAuthority("the next root")
	x.must(err)
	caFile := func(root *pki.Authority, cluster string) string {
		ca, err := root.Intermediate(cluster + " next intermediate")
		x.must(err)
		path := filepath.Join(x.t.TempDir(), "ca.pem")
		x.must(os.WriteFile(path, slices.Concat(ca.CertPEM, root.CertPEM, ca.KeyPEM), 0o600))
		return path
	}
	results := x.calling(time.Second/200, func() {
		for _, cluster := range []string{first, consumer} { // both ends of the clients' tunnels
			before := x.leaf(cluster)
			x.ctl(cluster, "trust", "rotate", "leaf")
			x.ctl(cluster, "trust", "rotate", "intermediate", "--ca", caFile(x.Root(), cluster))
			if after := x.leaf(cluster); after.Issuer.CommonName == before.Issuer.CommonName {
				x.t.Errorf("%s still shows a certificate of %s", cluster, after.Issuer)
			}
		}
		old := x.keyPair(consumer, api.CertificateGateway)
		x.must(x.plainTLS(first, old))
		for cluster := range x.regions {
			if cluster != first { // none can end before all have begun
				x.ctl(cluster, "trust", "rotate", "root", "--ca", caFile(next, cluster), "--wait=false")
			}
		}
		x.ctl(first, "trust", "rotate", "root", "--ca", caFile(next, first))
		x.figure("rotations_took", time.Since(x.fault).Seconds(), "s")
		x.refuses(first, old, time.Now(), 5*time.Second)
	})
	x.must(x.plainTLS(first, x.keyPair(consumer, api.CertificateGateway)))
	x.figure("requests", float64(len(results)), "requests")
	x.figure("failed_requests", float64(load.Failed(results)), "requests")
	if i := slices.IndexFunc(results, func(r load.Result) bool { return r.Err != nil }); i >= 0 {
		x.t.Errorf("%d requests failed, the first after %s: %v", load.Failed(results), results[i].Scheduled.Sub(x.fault), results[i].Err)
	}
}

// shortLife is that of the certificates that expire: long enough to replace the gateways.
const shortLife = 45 * time.Second

// expire takes the first cluster's issuer away, and gives it an intermediate that ends soon, with its leaves.
func expire(x *strike) {
	issuer := x.keyPair(first, "causeway-ca")
	heal := x.undo(func() {
		x.setKeyPair("causeway-ca", issuer)
		x.renew(first)
	})
	x.setKeyPair("causeway-ca", pki.KeyPair{CertPEM: issuer.CertPEM, KeyPEM: []byte("lost")})
	x.kubectl(first, "-n", mesh.Namespace, "wait", "issuer/causeway", "--for=condition=Ready=false", "--timeout=60s")
	root := x.Root()
	root.Validity = within(shortLife)
	ca, err := root.Intermediate("short-lived intermediate")
	x.must(err)
	var short pki.KeyPair
	for _, role := range []identity.Role{identity.RoleOperator, identity.RoleGateway} {
		id := identity.ID{TrustDomain: "mesh.example.org", Federation: mesh.Federation, Cluster: first, Role: role}
		short, err = ca.Issue(pki.Subject{URIs: []string{id.String()}})
		x.must(err)
		short.CertPEM = slices.Concat(short.CertPEM, ca.CertPEM)
		x.setKeyPair("causeway-"+string(role), short)
	}
	eventually(x.t, root.Validity/2, func() string {
		if leaf := x.leaf(first); leaf.NotAfter.After(short.Ends) {
			return first + " still shows its old certificate"
		}
		return ""
	})
	leaf := x.leaf(first)
	for n := 1; n <= len(x.Gateways[first]); n++ { // no tunnel of the old certificate stays
		x.must(x.ReplaceGateway(x.ctx, x.cluster(first), n))
	}
	x.must(x.plainTLS(second, short))
	results := x.calling(every, func() {
		x.warnsOfExpiry(leaf.NotAfter, leaf.NotAfter.Sub(leaf.NotBefore))
		x.fault = leaf.NotAfter
		<-time.After(time.Until(x.fault))
		x.refuses(second, short, x.fault, time.Second)
		<-time.After(within(3 * time.Second))
	})
	x.leaves(results, time.Second)
	if err := x.plainTLS(second, x.keyPair(consumer, api.CertificateGateway)); err != nil {
		x.t.Errorf("another cluster's certificate: %v", err)
	}
	heal()
	eventually(x.t, within(wayHome), func() string { return x.finds(consumer, "") })
}

func (x *strike) setKeyPair(secret string, pair pki.KeyPair) {
	patch, err := json.Marshal(map[string]map[string][]byte{"data": {"tls.crt": pair.CertPEM, "tls.key": pair.KeyPEM}})
	x.must(err)
	x.kubectl(first, "-n", mesh.Namespace, "patch", "secret", secret, "--type=merge", "-p", string(patch))
}

// warnsOfExpiry wants the metric behind the alert to reach its threshold when a fifth of the life is left.
func (x *strike) warnsOfExpiry(ends time.Time, life time.Duration) {
	eventually(x.t, time.Until(ends.Add(-life/5))+within(2*time.Second), func() string {
		leader, _ := x.leader(first)
		for line := range strings.Lines(x.metrics(first, leader)) {
			series, value, _ := strings.Cut(strings.TrimSpace(line), "} ")
			if used, err := strconv.ParseFloat(value, 64); err == nil && used >= 0.8 && strings.HasPrefix(series, `causeway_engine_certificate_lifetime_used_ratio{name="short-lived`) {
				return ""
			}
		}
		return first + " does not say that its intermediate has used 80 % of its life"
	})
	x.figure("warned_before", 100*float64(time.Until(ends))/float64(life), "percent")
}

// removeFirst removes the first cluster, which shares its trust domain and keeps its access to the store.
func removeFirst(x *strike) {
	pair := x.keyPair(first, api.CertificateGateway)
	x.must(x.plainTLS(second, pair))
	ended := x.streamFromFirst()
	results := x.calling(every, func() {
		out := x.ctl(consumer, "cluster", "remove", first, "--yes")
		x.figure("command_took", time.Since(x.fault).Seconds(), "s")
		for _, want := range []string{second + " has applied", "store remove-cluster " + first, "Its CA can still sign for"} {
			if !strings.Contains(out, want) {
				x.t.Errorf("cluster remove does not say %q:\n%s", want, out)
			}
		}
		x.refuses(second, pair, x.fault, 5*time.Second)
		select {
		case at := <-ended:
			x.figure("open_connection_closed_after", at.Sub(x.fault).Seconds(), "s")
		case <-time.After(time.Until(x.fault.Add(within(30 * time.Second)))):
			x.t.Errorf("a connection to %s is still open", first)
		}
		<-time.After(time.Until(x.fault.Add(within(5 * time.Second))))
	})
	x.leaves(results, 5*time.Second)
	x.rollOperators(first) // they come back with valid certificates
	for cluster := range x.regions {
		if cluster != first {
			eventually(x.t, within(30*time.Second), func() string { return x.knowsNothingOfFirst(cluster) })
		}
	}
}

// streamFromFirst opens a client's connection that the first cluster answers without end.
func (x *strike) streamFromFirst() (ended <-chan time.Time) {
	end := make(chan time.Time, 1)
	eventually(x.t, within(30*time.Second), func() string {
		conn, err := x.clients[consumer].Dial(x.ctx)
		x.must(err)
		x.t.Cleanup(func() { _ = conn.Close() })
		answer, err := request(conn, "/stream?count=100000&ms=100")
		x.must(err)
		lines := bufio.NewScanner(answer)
		for lines.Scan() && !strings.Contains(lines.Text(), "/checkout-") {
			continue // the head of the answer
		}
		if clusterOf(lines.Text()) != first {
			return "a neighbour answers: " + lines.Text()
		}
		go func() { _, _ = io.Copy(io.Discard, answer); end <- time.Now() }()
		return ""
	})
	return end
}

func (x *strike) knowsNothingOfFirst(cluster string) string {
	_, status, err := x.status(x.ctx, cluster)
	if err != nil {
		return err.Error()
	}
	if others := len(x.regions) - 2; len(status.Members) != others+1 || status.Gossip.Alive != others {
		return fmt.Sprintf("%s has %d members, and gossips with %d", cluster, len(status.Members), status.Gossip.Alive)
	}
	if got := x.kubectl(cluster, "-n", "shop", "get", "serviceimport", "checkout", "-o", "jsonpath={.status.clusters[*].cluster}"); slices.Contains(strings.Fields(got), first) {
		return cluster + " imports the shop from " + got
	}
	return ""
}
