package mesh_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	grpccredentials "google.golang.org/grpc/credentials"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// The bounds of a removal, from the start of the command.
const newRefusedWithin, openClosedWithin = 5 * time.Second, 30 * time.Second

// removalScene removes eu-west. The test keeps that cluster's certificates, which stay valid, and goes on
// using them from its network.
type removalScene struct {
	*trustScene
	// secrets are eu-west's, by name.
	secrets map[string]map[string][]byte
}

func (s *trustScene) removal(t *testing.T) {
	r := &removalScene{trustScene: s, secrets: map[string]map[string][]byte{}}
	for _, name := range []string{api.CertificateOperator, api.CertificateGateway, "causeway-store"} {
		secret, err := s.world.Clusters["eu-west"].Client().CoreV1().Secrets(mesh.Namespace).Get(t.Context(), name, metav1.GetOptions{})
		noError(t, err)
		r.secrets[name] = secret.Data
	}
	t.Run("bad requests change nothing", r.refusesRequests)
	r.trustedByHand(t)
	r.backUpStore(t)
	if !t.Run("its connections end, and the others' do not", r.removes) {
		return
	}
	t.Run("every cluster says so", r.saysSo)
	t.Run("it cannot return", r.staysOut)
	t.Run("nor with an older backup of the store", r.restores)
	t.Run("it can still uninstall", func(t *testing.T) { r.in("eu-west").Run(t, "uninstall") })
}

func (s *removalScene) refusesRequests(t *testing.T) {
	s.in("us-east").Fails(t, "cluster remove us-east --yes", "cannot remove itself")
	s.in("us-west").Fails(t, "cluster remove eu-west --yes", "not an author")
	s.in("us-east").Fails(t, "cluster remove eu-wset --yes", "knows no cluster eu-wset", "eu-west, us-east, us-west")
	s.in("us-east").Fails(t, "cluster remove eu-west", "cannot be undone", "nothing was removed")
	if got := s.kubectl(t, "us-east", "get", "meshfederation", mesh.Federation, "-o", "jsonpath={.metadata.annotations}"); strings.Contains(got, api.AnnotationRemovePrefix) {
		t.Errorf("a request was left: %s", got)
	}
}

// trustedByHand makes eu-west a seed of us-west, with its root.
func (s *removalScene) trustedByHand(t *testing.T) {
	patch, err := json.Marshal(map[string]map[string][]api.Seed{"spec": {"seeds": {{
		Cluster: "eu-west", TrustDomain: string(federation.ClusterTrustDomain(mesh.Federation, "eu-west")),
		Addresses: []api.Address{api.Address(s.gateway("eu-west"))}, Bundle: string(s.secrets[api.CertificateGateway]["ca.crt"]),
	}}}})
	noError(t, err)
	s.kubectl(t, "us-west", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", string(patch))
	s.kubectl(t, "us-west", "wait", "meshfederation", mesh.Federation, "--timeout=30s",
		"--for=jsonpath={.status.observedGeneration}="+s.kubectl(t, "us-west", "get", "meshfederation", mesh.Federation, "-o", "jsonpath={.metadata.generation}"))
}

func (s *removalScene) gateway(cluster string) string {
	g := s.Gateways[cluster][0].Spec
	return netip.AddrPortFrom(g.Addr, g.Ports["gateway"]).String()
}

// backUpStore copies the store's volume while its process stands still.
func (s *removalScene) backUpStore(t *testing.T) {
	dir := filepath.Join(s.world.Clusters["us-east"].Dir(), "store")
	noError(t, s.Store.Pause())
	noError(t, errors.Join(os.CopyFS(filepath.Join(dir, "backup"), os.DirFS(filepath.Join(dir, "data"))), s.Store.Continue()))
}

// asRemoved is a client with one of eu-west's certificates.
func (s *removalScene) asRemoved(t *testing.T, secret, serverName string, alpn ...string) *tls.Config {
	pair, err := tls.X509KeyPair(s.secrets[secret]["tls.crt"], s.secrets[secret]["tls.key"])
	noError(t, err)
	if leaf, err := x509.ParseCertificate(pair.Certificate[0]); err != nil || time.Until(leaf.NotAfter) < 10*time.Minute {
		t.Fatalf("the certificate in %s is about to expire, and would show nothing: %v", secret, err)
	}
	return &tls.Config{
		ServerName: serverName, NextProtos: alpn, InsecureSkipVerify: true, //nolint:gosec // the server's verdict on the client is under test
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
	}
}

func (s *removalScene) dial(ctx context.Context, to string) (net.Conn, error) {
	return s.world.Clusters["eu-west"].Site.Dial(ctx, "tcp", s.gateway(to))
}

// plainTLS connects to a service of us-west as another proxy would.
func (s *removalScene) plainTLS(t *testing.T) func(context.Context) (net.Conn, error) {
	config := s.asRemoved(t, api.CertificateGateway, "us-west."+loadNamespace+".svc.clusterset.local")
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := s.dial(ctx, "us-west")
		if err != nil {
			return nil, err
		}
		return tls.Client(conn, config), nil
	}
}

// stream starts an answer that does not end. The returned function reads it until the connection does.
func stream(t *testing.T, dial func(context.Context) (net.Conn, error)) (read func(), err error) {
	conn, err := dial(t.Context())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(t.Context(), func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, "GET /stream?count=100000&ms=100 HTTP/1.1\r\nHost: load\r\n\r\n"); err != nil {
		return nil, err
	}
	answer := bufio.NewReader(conn)
	if line, err := answer.ReadString('\n'); !strings.Contains(line, "200 OK") {
		return nil, errors.Join(fmt.Errorf("the answer %q", line), err)
	}
	return func() { _, _ = io.Copy(io.Discard, answer) }, nil
}

// watchStore watches the store through the founder's gateway, with none of the operator's good manners.
func (s *removalScene) watchStore(t *testing.T) (read func(), err error) {
	conn, err := grpc.NewClient("passthrough:///"+federation.StoreServerName(mesh.Federation),
		grpc.WithTransportCredentials(grpccredentials.NewTLS(s.asRemoved(t, "causeway-store", ""))),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.dial(ctx, "us-east") }))
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = conn.Close() })
	watch, err := pb.NewWatchClient(conn).Watch(t.Context())
	if err != nil {
		return nil, err
	}
	create := &pb.WatchCreateRequest{Key: []byte("/causeway/v1/" + mesh.Federation + "/order")}
	if err := watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
		return nil, err
	}
	if answer, err := watch.Recv(); err != nil || answer.Canceled {
		return nil, errors.Join(errors.New(answer.GetCancelReason()), err)
	}
	return func() {
		for err := error(nil); err == nil; {
			_, err = watch.Recv()
		}
	}, nil
}

// gossips reports whether a cluster's operator takes eu-west's certificate.
func (s *removalScene) gossips(t *testing.T, with string) bool {
	raw, err := s.dial(t.Context(), with)
	noError(t, err)
	defer func() { _ = raw.Close() }()
	noError(t, raw.SetDeadline(time.Now().Add(20*time.Second)))
	conn := tls.Client(raw, s.asRemoved(t, api.CertificateOperator, federation.SeatServerName(mesh.Federation, federation.ClusterName(with)), federation.ALPNGossip))
	_, _ = conn.Write([]byte("none")) // no valid preamble: an operator that has accepted us hangs up without an alert
	_, err = conn.Read(make([]byte, 1))
	return !strings.Contains(fmt.Sprint(err), "remote error: tls")
}

func (s *removalScene) removes(t *testing.T) {
	ended := map[string]chan time.Time{}
	for name, open := range map[string]func() (func(), error){
		"a stream to it":   func() (func(), error) { return stream(t, s.ring[trustRoute{"us-west", "eu-west"}].Dial) },
		"a stream from it": func() (func(), error) { return stream(t, s.ring[trustRoute{"eu-west", "us-east"}].Dial) },
		"plain TLS":        func() (func(), error) { return stream(t, s.plainTLS(t)) },
		"a store watch":    func() (func(), error) { return s.watchStore(t) },
	} {
		read, err := open()
		if err != nil {
			t.Errorf("%s, before the removal: %v", name, err)
			continue
		}
		end := make(chan time.Time, 1)
		ended[name] = end
		go func() { read(); end <- time.Now() }()
	}
	if !s.gossips(t, "us-west") {
		t.Error("us-west refuses its gossip before the removal")
	}
	stop := s.startLoad(t)
	<-time.After(time.Second) // the load is the measurement, here and below
	began := time.Now()
	s.in("us-east").Run(t, "cluster remove eu-west --reason incident-4711 --yes",
		"us-east has applied the removal", "us-west has applied the removal", "the policy store has no user eu-west")
	t.Logf("the command took %s", time.Since(began).Round(time.Millisecond))
	for name, end := range ended {
		select {
		case at := <-end:
			if t.Logf("%s ended after %s", name, at.Sub(began).Round(time.Millisecond)); at.Before(began) {
				t.Errorf("%s had ended before the removal", name)
			}
		case <-time.After(time.Until(began.Add(within(openClosedWithin)))):
			t.Errorf("%s is still open", name)
		}
	}
	<-time.After(time.Until(began.Add(newRefusedWithin + time.Second)))
	for route, results := range stop() {
		if route.from != "eu-west" && route.to != "eu-west" {
			noneFailed(t, route, results)
			continue
		}
		served := slices.DeleteFunc(results, func(r load.Result) bool { return r.Err != nil })
		if len(served) == 0 {
			t.Fatalf("%s to %s: nothing was served before the removal", route.from, route.to)
		}
		last := served[len(served)-1].Scheduled.Sub(began)
		if t.Logf("%s to %s: the last new connection was accepted after %s", route.from, route.to, last.Round(time.Millisecond)); last > newRefusedWithin {
			t.Errorf("%s to %s: want no new connection after %s", route.from, route.to, newRefusedWithin)
		}
	}
}

func (s *removalScene) saysSo(t *testing.T) {
	s.in("us-west").Run(t, "status", "REMOVED", "incident-4711")
	// Gossip reconnects once within 30 s of the rotation before, when its connections' old root ends.
	s.in("us-west").AwaitText(t, "status", "1 other members answer")
	s.awaitReason(t, "eu-west", "Ready", api.ReasonRemoved)
	s.in("eu-west").Run(t, "status", "REMOVED: cluster eu-west was removed from the federation by us-east")
	s.in("us-east").Run(t, "cluster remove eu-west", "eu-west is removed")
	for _, cluster := range []string{"us-east", "us-west"} {
		eventually(t, 30*time.Second, func() string {
			if got := s.kubectl(t, cluster, "-n", loadNamespace, "get", "serviceimports", "-o", "name"); strings.Contains(got, "eu-west") {
				return cluster + " still imports its service"
			}
			return ""
		})
		var records []audit.Record
		for _, operator := range s.Operators[cluster] {
			log, err := os.ReadFile(operator.Process.Log)
			noError(t, err)
			records = append(records, slices.DeleteFunc(audit.Parse(log), func(r audit.Record) bool { return r.Kind != audit.KindRemoval })...)
		}
		if len(records) != 1 || records[0].Actor != "us-east" || records[0].Object != "Cluster/eu-west" || !strings.Contains(records[0].Detail, "incident-4711") {
			t.Errorf("the audit records of %s: %+v", cluster, records)
		}
	}
}

func (s *removalScene) staysOut(t *testing.T) {
	for _, cluster := range []string{"us-east", "us-west"} {
		if s.gossips(t, cluster) {
			t.Errorf("%s takes its gossip", cluster)
		}
		if got := s.kubectl(t, cluster, "get", "meshfederation", mesh.Federation, "-o", "jsonpath={.status.members[*].name}"); got != "us-east us-west" {
			t.Errorf("%s has the members %s", cluster, got)
		}
	}
	if _, err := stream(t, s.plainTLS(t)); err == nil {
		t.Error("us-west takes its plain TLS")
	}
	eventually(t, 30*time.Second, func() string { // after a restore, the founder deletes the user in its next round
		if _, err := s.watchStore(t); !strings.Contains(fmt.Sprint(err), "permission denied") {
			return fmt.Sprintf("its watch of the store: %v", err)
		}
		return ""
	})
	s.in("us-east").Fails(t, "token create --cluster eu-west", "cannot be used again")
}

// restores brings back a store in which eu-west is admitted and registered, and has its user.
func (s *removalScene) restores(t *testing.T) {
	east := s.world.Clusters["us-east"]
	s.Store.Kill()
	noError(t, s.StartBuiltinMember(t.Context(), east, "backup"))
	for _, cluster := range []string{"us-east", "us-west"} {
		s.awaitReason(t, cluster, "PolicyStoreReady", "Rewound")
	}
	s.in("us-east").Run(t, "store accept --federation "+mesh.Federation+" "+strings.Join(s.BuiltinRoot(east), " "))
	for _, cluster := range []string{"us-east", "us-west"} {
		s.awaitReason(t, cluster, "PolicyStoreReady", "Connected")
	}
	s.in("us-east").Run(t, "cluster remove eu-west", "us-east has applied the removal", "the policy store has no user eu-west")
	s.staysOut(t)
	noError(t, s.ring[trustRoute{"us-east", "us-west"}].AwaitServedBy(t.Context(), "us-west", 20*time.Second))
}
