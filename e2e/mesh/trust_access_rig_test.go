package mesh_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// us-west exports two services of the namespace "bank", with one pod behind both. Gateways carry
// tcpService unread, and httpService by request.
const (
	tcpService, httpService = "ledger", "api"
	bankPod                 = 20 // its PodAddr
)

const accessNamespaces = `apiVersion: v1
kind: Namespace
metadata: {name: bank}
---
apiVersion: v1
kind: Namespace
metadata: {name: team-a}
---
apiVersion: v1
kind: Namespace
metadata: {name: team-b}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web, namespace: team-a}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: batch, namespace: team-a}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web, namespace: team-b}
`

const bankOverHTTP = `apiVersion: v1
kind: Service
metadata: {name: api, namespace: bank}
spec: {selector: {app: ledger}, ports: [{name: http, port: 80, targetPort: http, appProtocol: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: api, namespace: bank}
`

// workload is a client of both services at an address of its own. The test makes its connections,
// and plays the kubelet for its Pod.
type workload struct {
	cluster            *testbed.Cluster
	namespace, account string
	address            netip.Addr
	clients            map[string]*mesh.Client // by service
}

// workload returns one at the cluster's ClientAddr(n). It has no Pod yet.
func (s *trustScene) workload(t *testing.T, cluster, namespace, account string, n int) *workload {
	c := s.world.Clusters[cluster]
	w := &workload{cluster: c, namespace: namespace, account: account, address: c.Site.ClientAddr(n), clients: map[string]*mesh.Client{}}
	for _, service := range []string{tcpService, httpService} {
		w.clients[service] = mesh.NewClient(c, "bank", service)
		w.clients[service].Source = w.address
		go w.clients[service].Run(t.Context())
	}
	return w
}

func (w *workload) String() string {
	return fmt.Sprintf("%s/%s at %s in %s", w.namespace, w.account, w.address, w.cluster.Name)
}

func (w *workload) podName() string { return w.account + "-" + strconv.Itoa(int(w.address.As4()[3])) }

// create makes the Pod, which has no address until report.
func (w *workload) create(t *testing.T) *workload {
	t.Helper()
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: w.podName()},
		Spec:       corev1.PodSpec{ServiceAccountName: w.account, Containers: []corev1.Container{{Name: "main", Image: "process"}}},
	}
	eventually(t, 10*time.Second, func() string { // admission may not know the service account yet
		if _, err := w.cluster.Client().CoreV1().Pods(w.namespace).Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
			return err.Error()
		}
		return ""
	})
	return w
}

func (w *workload) report(t *testing.T) *workload {
	t.Helper()
	status := fmt.Appendf(nil, `{"status":{"phase":"Running","podIP":"%[1]s","podIPs":[{"ip":"%[1]s"}]}}`, w.address)
	if _, err := w.cluster.Client().CoreV1().Pods(w.namespace).Patch(t.Context(), w.podName(), types.MergePatchType, status, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *workload) delete(t *testing.T) {
	t.Helper()
	if err := w.cluster.Client().CoreV1().Pods(w.namespace).Delete(t.Context(), w.podName(), *metav1.NewDeleteOptions(0)); err != nil {
		t.Fatal(err)
	}
}

// send writes a GET on a new connection, which the caller closes. headers end in CRLF each.
func (w *workload) send(ctx context.Context, service, path, headers string) (net.Conn, error) {
	conn, err := w.clients[service].Dial(ctx)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s.bank\r\n%s\r\n", path, service, headers); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// The outcomes of a call. Any other is the text of an error.
const (
	served  = "served"
	refused = "refused"
)

// outcome reads the answer to send. A refusal is a 403 over HTTP, and a closed connection otherwise.
func outcome(service string, conn net.Conn, err error) (string, http.Header) {
	var answer *http.Response
	if err == nil {
		defer conn.Close()
		answer, err = http.ReadResponse(bufio.NewReader(conn), nil)
	}
	if err != nil {
		if service == tcpService && (errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.ErrUnexpectedEOF)) {
			return refused, nil
		}
		return err.Error(), nil
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK:
		return served, answer.Header
	case http.StatusForbidden:
		return refused, answer.Header
	}
	return answer.Status + " " + answer.Header.Get("Proxy-Status"), answer.Header
}

func (w *workload) call(ctx context.Context, service, headers string) (string, http.Header) {
	conn, err := w.send(ctx, service, "/", headers)
	return outcome(service, conn, err)
}

// differs calls both services often enough to pass each of its cluster's gateways, and describes an outcome that is not want.
func (w *workload) differs(ctx context.Context, want string) string {
	var calls errgroup.Group
	for range 2 * mesh.Replicas {
		for service := range w.clients {
			calls.Go(func() error {
				if got, _ := w.call(ctx, service, ""); got != want {
					return fmt.Errorf("%s calls %s: got %q, want %q", w, service, got, want)
				}
				return nil
			})
		}
	}
	if err := calls.Wait(); err != nil {
		return err.Error()
	}
	return ""
}

func (w *workload) becomes(t *testing.T, want string) {
	t.Helper()
	eventually(t, 30*time.Second, func() string { return w.differs(t.Context(), want) })
}

func (w *workload) is(t *testing.T, want string) {
	t.Helper()
	if trouble := w.differs(t.Context(), want); trouble != "" {
		t.Error(trouble)
	}
}

// undisturbed runs f while the workload calls both services. No call may fail.
func (w *workload) undisturbed(t *testing.T, f func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	recorder := &load.Recorder{Every: 50 * time.Millisecond, Timeout: 10 * time.Second, Do: func(ctx context.Context) (string, error) {
		_, tcpErr := w.clients[tcpService].Request(ctx)
		by, err := w.clients[httpService].Request(ctx)
		return by, errors.Join(tcpErr, err)
	}}
	done := make(chan struct{})
	go func() { defer close(done); recorder.Run(ctx) }()
	defer func() { cancel(); <-done }()
	f()
	<-time.After(2 * time.Second) // the load is the measurement; there is no condition to wait for
	cancel()
	<-done
	noneFailed(t, trustRoute{w.String(), "bank"}, recorder.Results())
}

// download is a response that would go on for many minutes.
type download struct {
	name  string
	ended chan struct{} // closed once at is set
	at    time.Time
}

// downloads starts one from each service.
func (w *workload) downloads(t *testing.T) (all []*download) {
	t.Helper()
	for service := range w.clients {
		d := &download{name: fmt.Sprintf("the connection of %s to %s", w, service), ended: make(chan struct{})}
		conn, err := w.send(t.Context(), service, "/stream?count=10000&ms=100", "")
		if err != nil {
			t.Fatalf("%s: %v", d.name, err)
		}
		t.Cleanup(func() { conn.Close() })
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil) //nolint:bodyclose // the connection is closed instead
		if err != nil || answer.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", d.name, answer, err)
		}
		conn.SetDeadline(time.Time{})
		go func() {
			io.Copy(io.Discard, answer.Body)
			d.at = time.Now()
			close(d.ended)
		}()
		all = append(all, d)
	}
	return all
}

// endWithin returns how long after since the last download has ended, and fails if that exceeds limit.
func endWithin(t *testing.T, downloads []*download, since time.Time, limit time.Duration) (longest time.Duration) {
	t.Helper()
	for _, d := range downloads {
		select {
		case <-d.ended:
			if longest = max(longest, d.at.Sub(since)); d.at.Sub(since) > limit {
				t.Errorf("%s ended after %s, want at most %s", d.name, d.at.Sub(since), limit)
			}
		case <-time.After(time.Until(since.Add(limit + 10*time.Second))):
			t.Errorf("%s is still open after %s", d.name, time.Since(since))
		}
	}
	return longest.Round(time.Millisecond)
}

func stillOpen(t *testing.T, downloads []*download) {
	t.Helper()
	for _, d := range downloads {
		select {
		case <-d.ended:
			t.Errorf("%s has ended", d.name)
		default:
		}
	}
}

// sumOf adds up the series of some pods of a cluster whose name and labels begin with a match of pattern.
func (s *trustScene) sumOf(t *testing.T, cluster string, pods []*testbed.Pod, pattern string) (sum float64) {
	t.Helper()
	series := regexp.MustCompile(`(?m)^` + pattern + `.* (\S+)$`)
	for _, pod := range pods {
		page := s.kubectl(t, cluster, "get", "--raw", "/api/v1/namespaces/"+mesh.Namespace+"/pods/http:"+pod.Spec.Name+":8080/proxy/metrics")
		for _, match := range series.FindAllStringSubmatch(page, -1) {
			value, err := strconv.ParseFloat(match[1], 64)
			noError(t, err)
			sum += value
		}
	}
	return sum
}

// awaitAccessRecord waits until a gateway of us-west has written an audit record of a call to the bank.
func (s *trustScene) awaitAccessRecord(t *testing.T, action audit.Action, actor string, call func()) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		call()
		var seen []audit.Record
		for _, pod := range s.Gateways["us-west"] {
			log, err := os.ReadFile(pod.Process.Log)
			noError(t, err)
			seen = append(seen, audit.Parse(log)...)
		}
		for _, r := range seen {
			if r.Kind == audit.KindAccess && r.Action == action && r.Actor == actor && strings.Contains(r.Object, "/bank/") {
				return ""
			}
		}
		return fmt.Sprintf("no record says %s of %s: %+v", action, actor, seen)
	})
}
