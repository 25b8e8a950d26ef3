package siege_test

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/attack"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testneed"
	"github.com/causeway-mesh/causeway/internal/testport"
)

var level = flag.String("level", "info", "log level of the gateways; the end of each log is shown after a failure")

const domain = "mesh.example.org"

func id(c federation.ClusterName, r identity.Role) identity.ID {
	return identity.ID{TrustDomain: domain, Federation: "prod", Cluster: c, Role: r}
}

var checkout = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}

// siege is two clusters on loopback: clients in eu-west, and an echoing endpoint in
// us-east. Gateways are processes, operators are feeds of the test.
type siege struct {
	t      *testing.T
	ca     *identitytest.CA
	feeds  map[federation.ClusterName]*feed
	egress string       // where clients connect
	web    string       // where those connect that speak HTTP
	bin    string       // the gateway's binary
	late   atomic.Int64 // connections on which the endpoint has heard tooLate
}

type feed struct {
	server  *routefeed.Server
	address string
	table   table.Table
}

// replica is one gateway process.
type replica struct {
	bin           string
	t             *testing.T
	cluster       federation.ClusterName
	name          string
	listen, admin string
	dir           string
	args, env     []string
	cmd           *exec.Cmd
	done          chan struct{} // closed when the process has ended, with err
	err           error
	log           *os.File
}

func newSiege(t *testing.T) *siege {
	t.Helper()
	testneed.Require(t, testneed.Stories())
	dir, err := testbed.FindBin()
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "causeway-gateway")
	if _, err := os.Stat(bin); err != nil {
		t.Fatalf("%v: run `make build` first", err)
	}
	s := &siege{t: t, bin: bin, ca: identitytest.NewCA(t, domain), feeds: map[federation.ClusterName]*feed{}}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	for _, c := range []federation.ClusterName{"eu-west", "us-east"} {
		l := bind(t)
		f := &feed{address: l.Addr().String(), table: table.Table{
			Self: c, Federation: "prod", Peers: map[federation.ClusterName]table.Peer{},
			Routes: map[federation.ServicePort]table.Route{}, Served: map[federation.ServicePort]table.Served{},
		}}
		f.server = routefeed.NewServer(routefeed.ServerDeps{
			TLS: s.ca.Source(id(c, identity.RoleOperator)).ServerConfig(identity.Exactly(id(c, identity.RoleGateway))),
			Log: slog.New(slog.DiscardHandler), OnReport: func(table.GatewayReport) {}, OnGone: func(string) {},
		})
		s.feeds[c] = f
		wg.Go(func() { _ = f.server.Serve(ctx, l) })
	}
	s.egress, s.web = s.export(checkout, "", s.echo()), s.export(catalog, "http", s.site())
	return s
}

// export makes us-east serve a port, and returns where eu-west's clients reach it.
func (s *siege) export(port federation.ServicePort, appProtocol, endpoint string) string {
	egress := testport.Reserve(s.t)
	s.feeds["eu-west"].table.Routes[port] = table.Route{Port: port, EgressPort: netip.MustParseAddrPort(egress).Port(), AppProtocol: appProtocol,
		Tiers: []table.Tier{{Region: "us-east", Targets: []table.Target{{Cluster: "us-east", Weight: 1}}}}}
	s.feeds["us-east"].table.Served[port] = table.Served{Port: port, Endpoints: []string{endpoint}}
	return egress
}

// join tells both clusters of the gateways that they have.
func (s *siege) join(replicas ...*replica) {
	peers := map[federation.ClusterName]table.Peer{}
	for _, r := range replicas {
		p := peers[r.cluster]
		p.Cluster, p.Region, p.TrustDomain = r.cluster, federation.Region(r.cluster), domain
		p.Gateways = append(p.Gateways, federation.GatewayAddress{Instance: r.name, Address: r.listen})
		peers[r.cluster] = p
	}
	for name, f := range s.feeds {
		next := f.table
		next.Peers = maps.Clone(peers)
		delete(next.Peers, name)
		next.Version = table.Version{Epoch: 1, Feeder: "op", Sequence: f.table.Version.Sequence + 1}
		f.table = next
		f.server.Publish(next)
	}
}

// tooLate is what clients say that the endpoint shall not hear.
const tooLate = "!"

// echo answers each line with itself.
func (s *siege) echo() string {
	s.t.Helper()
	l := bind(s.t)
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer func() { _ = c.Close() }()
				in := bufio.NewReader(c)
				if b, err := in.Peek(1); err == nil && string(b) == tooLate {
					s.late.Add(1)
				}
				_, _ = io.Copy(c, in)
			})
		}
	})
	s.t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	return l.Addr().String()
}

// start runs a gateway; env are variables such as GOMEMLIMIT.
func (s *siege) start(cluster federation.ClusterName, name string, env []string, args ...string) *replica {
	s.t.Helper()
	r := &replica{t: s.t, bin: s.bin, cluster: cluster, name: name, listen: testport.Reserve(s.t), admin: testport.Reserve(s.t), dir: s.t.TempDir(), env: env}
	cert, key := s.ca.Issue(id(cluster, identity.RoleGateway))
	for file, data := range map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": s.ca.Bundle()} {
		if err := os.WriteFile(filepath.Join(r.dir, file), data, 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	r.args = append([]string{
		"--instance", name, "--listen", r.listen, "--advertise", r.listen, "--local-address", "127.0.0.1", "--admin-address", r.admin,
		"--identity-dir", r.dir, "--operators", s.feeds[cluster].address, "--state-dir", filepath.Join(r.dir, "none"), "--drain-timeout", "5s",
	}, args...)
	r.run()
	return r
}

// run starts the process, once more after it has ended, or beside it.
func (r *replica) run() {
	r.t.Helper()
	log, err := os.CreateTemp(r.t.TempDir(), r.name)
	if err != nil {
		r.t.Fatal(err)
	}
	cmd := exec.Command(r.bin, append(r.args, "--log-level", *level)...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, r.env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	done := make(chan struct{})
	r.cmd, r.done, r.log = cmd, done, log
	go func() { r.err = cmd.Wait(); close(done) }()
	r.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-done
		if r.t.Failed() {
			b, _ := os.ReadFile(log.Name())
			r.t.Logf("the end of %s's log:\n%s", r.name, b[max(0, len(b)-100_000):])
		}
		_ = log.Close()
	})
}

func (r *replica) kill() {
	_ = r.cmd.Process.Kill()
	<-r.done
}

// get asks the admin endpoint; 0 means that it does not answer.
func (r *replica) get(path string) (int, string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 30 * time.Second}
	resp, err := client.Get("http://" + r.admin + path)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body)
}

func (r *replica) awaitReady() {
	r.t.Helper()
	await(r.t, time.Minute, r.name+" to be ready", func() bool { code, _ := r.get("/readyz"); return code == http.StatusOK })
}

func bind(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// metric is the sum of a metric's series; 0 when there are none.
func (r *replica) metric(name string) float64 {
	_, text := r.get("/metrics")
	return attack.Metric(text, name)
}

// await polls until ok says so.
var await = polltest.AwaitFor

// client is a connection that has got an answer.
type client struct{ net.Conn }

// say expects its words back.
func (c client) say(words string) error {
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(c, words+"\n"); err != nil {
		return err
	}
	got, err := bufio.NewReader(c).ReadString('\n')
	if err == nil && got != words+"\n" {
		err = fmt.Errorf("got %q", got)
	}
	return err
}

// connect opens a connection, and expects one answer on it.
func (s *siege) connect() (client, error) {
	conn, err := net.Dial("tcp", s.egress)
	if err != nil {
		return client{}, err
	}
	c := client{conn}
	if err := c.say("hello"); err != nil {
		_ = c.Close()
		return client{}, err
	}
	return c, nil
}

// request is a connection with one answer on it.
func (s *siege) request(context.Context) (string, error) {
	c, err := s.connect()
	if err == nil {
		_ = c.Close()
	}
	return "", err
}

func (s *siege) awaitTraffic() {
	s.t.Helper()
	await(s.t, time.Minute, "the first answer", func() bool { _, err := s.request(s.t.Context()); return err == nil })
}

var errShort = errors.New("too few requests: the run is invalid")
