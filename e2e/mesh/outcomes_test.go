package mesh_test

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// onlyEast leaves the calls no other cluster, so that their failures reach the callers.
const onlyEast = "regions: [us-east], unlisted: Never, "

// bothCallers has one cluster whose calls cross a link, and one whose calls stay.
var bothCallers = []string{"eu-west", "us-east"}

// explainsOutcomes plays, side by side, the faults that a gateway tells apart by how a call ends.
func (s *scene) explainsOutcomes(t *testing.T) {
	var lanes sync.WaitGroup
	for name, act := range map[string]func(*testing.T){
		"every call gets 401":        s.explainsUnauthorized,
		"a third get 429":            s.explainsThrottling,
		"some always get 404":        s.explainsNoUsualStatus,
		"a server on 127.0.0.1":      s.explainsLoopbackServer,
		"dropped SYNs":               s.explainsDroppedSYNs,
		"TLS, and then resets":       s.explainsWrongProtocol,
		"one pod of three fails":     s.explainsOneFailingPod,
		"one pod of three is slow":   s.explainsOneSlowPod,
		"a tenth take 2 s":           s.explainsAFewSlowCalls,
		"a pooled database is slow":  s.explainsBusyConnections,
		"the policy's short timeout": s.explainsShortTimeout,
	} {
		lanes.Go(func() { t.Run(name, act) })
	}
	lanes.Wait()
}

// calledFrom exports a service from us-east that some clusters call five times a second. It returns after so many calls from each.
func (s *scene) calledFrom(t *testing.T, calls int64, clusters ...string) *webService {
	t.Helper()
	w := s.exportWeb(t, onlyEast)
	w.east.set(taking(podTime))
	w.startCalls(t, calls, clusters...)
	return w
}

func (w *webService) startCalls(t *testing.T, calls int64, clusters ...string) {
	t.Helper()
	for _, cluster := range clusters {
		w.call(t, cluster, 5, 0)
	}
	eventually(t, 2*time.Minute, func() string {
		if n := w.east.calls.Load(); n < calls*int64(len(clusters)) {
			return fmt.Sprintf("the pod has had %d calls", n)
		}
		return ""
	})
}

// awaitSentence waits until a cluster's diagnosis has a detail and some texts. No link may be blamed meanwhile.
func (w *webService) awaitSentence(t *testing.T, cluster string, within time.Duration, detail explain.Detail, texts ...string) (d explain.Diagnosis) {
	t.Helper()
	began := time.Now()
	eventually(t, 90*time.Second, func() string {
		if d = w.diagnosisIn(t, cluster); d.Cause.OfLink() {
			t.Errorf("%s blames the link: %s", cluster, d)
		}
		for _, text := range texts {
			if d.Detail != detail || !strings.Contains(d.String(), text) {
				<-time.After(2 * time.Second) // each look starts a process
				return fmt.Sprintf("want %s with %q; explain in %s says %s, %s: %s", detail, text, cluster, d.Cause, d.Detail, d)
			}
		}
		return ""
	})
	if t.Logf("%s after %.0f s: %s", cluster, time.Since(began).Seconds(), d); time.Since(began) > within {
		w.meter.Missed(t, began, fmt.Sprintf("%s named %q only after more than %s", cluster, texts, within))
	}
	return d
}

// setEndpoint makes a port at the address of the pod in us-east the only endpoint of a slice. The service's own slice has no suffix.
func (w *webService) setEndpoint(t *testing.T, suffix string, port uint16) {
	t.Helper()
	const slice = "---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %[1]s%[2]s, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}}, " +
		"addressType: IPv4, ports: [{name: http, port: %[3]d}], endpoints: [{addresses: [%[4]q], conditions: {ready: true}, targetRef: {kind: Pod, name: pod-%[3]d}}]}"
	w.apply(t, "us-east", fmt.Sprintf(slice, w.name, suffix, port, w.east.address))
}

// listen opens a further port at the address of the pod in us-east.
func (w *webService) listen(t *testing.T, port uint16) net.Listener {
	t.Helper()
	l, err := w.world.Clusters["us-east"].Site.Listen("tcp", netip.AddrPortFrom(w.east.address, port).String())
	noError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// serveRaw handles each connection to a further port, and closes it afterwards.
func (w *webService) serveRaw(t *testing.T, port uint16, handle func(net.Conn)) {
	t.Helper()
	l := w.listen(t, port)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() { handle(c); _ = c.Close() }()
		}
	}()
}

func (s *scene) explainsUnauthorized(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.startCalls(t, 125, "eu-west")
	w.east.set(answering(http.StatusUnauthorized))
	d := w.awaitSentence(t, "eu-west", causeWithin, explain.DetailUnauthorized, "Pods in us-east answer 100 % of the calls with 401", "usually 0 %", "credentials")
	if d.Cause != explain.CausePodsReject || !d.Advisory || d.Failing != 0 {
		t.Errorf("it is no advisory: %+v", d)
	}
	w.author().Await(t, "check --service "+w.id, "WARN  calls", "with 401")
	if n := w.west.calls.Load(); n > 0 {
		t.Errorf("%d calls have moved", n)
	}
}

func (s *scene) explainsThrottling(t *testing.T) {
	w := s.calledFrom(t, 150, "eu-west")
	var calls atomic.Int64
	w.east.set(func(rw http.ResponseWriter, _ *http.Request) {
		if calls.Add(1)%3 == 0 {
			rw.WriteHeader(http.StatusTooManyRequests)
		}
	})
	w.awaitSentence(t, "eu-west", causeWithin, explain.DetailThrottled, "Pods in us-east answer 3", "with 429", "usually 0 %", "rate limit")
}

func (s *scene) explainsNoUsualStatus(t *testing.T) {
	w := s.exportWeb(t, onlyEast)
	w.call(t, "eu-west", 5, 0.4)
	d := w.awaitOnly(t, 2*time.Minute, nil, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseNone && w.east.calls.Load() > 200 })
	if !strings.Contains(d.Finding, "of the calls with 404") {
		t.Errorf("the status is not shown: %s", d)
	}
}

func (s *scene) explainsWrongTargetPort(t *testing.T) {
	w := s.calledFrom(t, 0, bothCallers...)
	w.setEndpoint(t, "", 8081)
	for _, cluster := range bothCallers {
		w.awaitSentence(t, cluster, causeWithin, explain.DetailConnectionRefused, "Pods in us-east refuse connections on port 8081", "targetPort", "127.0.0.1")
		w.in(cluster).Await(t, "explain --verbose "+w.id, "the gateway's own 5xx")
	}
}

func (s *scene) explainsLoopbackServer(t *testing.T) {
	l, err := s.world.Clusters["us-east"].Site.Listen("tcp", "127.0.0.1:8083")
	noError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	w := s.calledFrom(t, 0, bothCallers...)
	w.setEndpoint(t, "", 8083)
	for _, cluster := range bothCallers {
		w.awaitSentence(t, cluster, causeWithin, explain.DetailConnectionRefused, "refuse connections on port 8083", "not only on 127.0.0.1")
	}
}

func (s *scene) explainsDroppedSYNs(t *testing.T) {
	w := s.calledFrom(t, 0, bothCallers...)
	raw, err := w.listen(t, 8081).(*net.TCPListener).SyscallConn()
	noError(t, err)
	var attached error
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	err = raw.Control(func(fd uintptr) {
		attached = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	noError(t, errors.Join(err, attached))
	w.setEndpoint(t, "", 8081)
	w.awaitSentence(t, "eu-west", causeWithin, explain.DetailConnectTimeout, "Connections to the pods in us-east time out on", "NetworkPolicy")
	w.awaitSentence(t, "us-east", causeWithin, explain.DetailConnectTimeout, "time out on port 8081", "NetworkPolicy")
}

func (s *scene) explainsWrongProtocol(t *testing.T) {
	w := s.calledFrom(t, 0, bothCallers...)
	readHead := func(c net.Conn) { _, _ = http.ReadRequest(bufio.NewReader(c)) } // the answer is the same to all
	w.serveRaw(t, 8443, func(c net.Conn) {
		const tlsAlert = "\x15\x03\x03\x00\x02\x02\x16"
		readHead(c)
		_, _ = io.WriteString(c, tlsAlert)
	})
	w.serveRaw(t, 8444, func(c net.Conn) {
		readHead(c)
		_ = c.(*net.TCPConn).SetLinger(0)
	})
	w.setEndpoint(t, "", 8443)
	for _, cluster := range bothCallers {
		w.awaitSentence(t, cluster, causeWithin, explain.DetailNotHTTP, "answer on port 8443 is not HTTP", "TLS")
	}
	w.setEndpoint(t, "", 8444)
	for _, cluster := range bothCallers {
		w.awaitSentence(t, cluster, causeWithin, explain.DetailConnectionReset, "reset or close connections on port 8444", "crashes")
	}
}

// explainsOnePod gives the third of three pods a fault. Only us-east, from which nobody calls, may tell its name.
func (s *scene) explainsOnePod(t *testing.T, fault http.HandlerFunc, symptom string) {
	w := s.exportWeb(t, onlyEast)
	var third webPod
	for port, pod := range map[uint16]*webPod{8081: &w.east, 8082: &third} {
		pod.set(taking(podTime))
		server, l := &http.Server{ReadHeaderTimeout: time.Minute, Handler: pod}, w.listen(t, port)
		go server.Serve(l) //nolint:errcheck // it ends with its listener
		t.Cleanup(func() { _ = server.Close() })
		w.setEndpoint(t, fmt.Sprint("-", port), port)
	}
	w.startCalls(t, 100, "eu-west")
	third.set(fault)
	d := w.awaitSentence(t, "eu-west", time.Minute, explain.DetailSomePods, "1 of 3 pods in us-east", symptom, "in us-east names each such pod")
	if text := d.String(); strings.Contains(text, "pod-808") || strings.Contains(text, w.east.address.String()) {
		t.Errorf("another cluster learns which pod it is: %s", d)
	}
	w.awaitSentence(t, "us-east", causeWithin, explain.DetailSomePods, "1 of 3 pods in us-east (`pod-8082`)", symptom)
}

func (s *scene) explainsOneFailingPod(t *testing.T) {
	s.explainsOnePod(t, answering(http.StatusInternalServerError), ", and is avoided")
}

func (s *scene) explainsOneSlowPod(t *testing.T) {
	s.explainsOnePod(t, taking(500*time.Millisecond), "is slow, and is not avoided")
}

func (s *scene) explainsAFewSlowCalls(t *testing.T) {
	w := s.calledFrom(t, 300, "eu-west")
	var calls atomic.Int64
	w.east.set(func(rw http.ResponseWriter, r *http.Request) {
		if calls.Add(1)%10 == 0 {
			taking(2*time.Second)(rw, r)
			return
		}
		taking(podTime)(rw, r)
	})
	if d := w.awaitSentence(t, "eu-west", time.Minute, "", "Slow in the pods in us-east", "of the attempts", "take about"); !d.Advisory {
		t.Errorf("it is no advisory: %+v", d)
	}
}

func (s *scene) explainsBusyConnections(t *testing.T) {
	const connections = 4
	w := s.exportWeb(t, onlyEast)
	w.serveRaw(t, 5432, func(c net.Conn) {
		for query := make([]byte, 1); ; {
			if _, err := c.Read(query); err != nil {
				return
			}
			<-time.After(2 * time.Second)
			_, _ = c.Write(query) // the next read tells of a failure
		}
	})
	w.setEndpoint(t, "", 5432)
	for _, cluster := range []string{"us-east", "us-west"} {
		s.kubectl(t, cluster, "-n", w.namespace, "patch", "service", w.name, "--type=json", "-p", `[{"op":"remove","path":"/spec/ports/0/appProtocol"}]`)
	}
	dialer := w.caller(t, "eu-west")
	query := func(c net.Conn) error {
		_, err := io.WriteString(c, "?")
		answer := make([]byte, 1)
		if _, read := c.Read(answer); errors.Join(err, read) != nil || answer[0] != '?' {
			return fmt.Errorf("got %q: %w", answer, errors.Join(err, read))
		}
		return nil
	}
	for range connections {
		eventually(t, time.Minute, func() string { // until all gateways know the port's new protocol and endpoint
			c, err := dialer.Dial(t.Context())
			if err != nil {
				return err.Error()
			}
			if err = errors.Join(c.SetDeadline(time.Now().Add(5*time.Second)), query(c), c.SetDeadline(time.Time{})); err != nil {
				_ = c.Close()
				return err.Error()
			}
			t.Cleanup(func() { _ = c.Close() })
			go func() {
				for err == nil {
					err = query(c)
				}
			}()
			return ""
		})
	}
	eventually(t, time.Minute, func() string {
		if d := w.diagnosis(t); !strings.HasPrefix(cmp.Or(d.Observed, d.Finding), "4 of 4 open connections from eu-west have been busy") {
			<-time.After(2 * time.Second) // each look starts a process
			return d.String()
		}
		return ""
	})
	w.awaitSentence(t, "eu-west", causeWithin, explain.DetailConnectionsBusy, "got nothing back for up to", "On a plain TCP port gateways see only bytes")
}

func (s *scene) explainsShortTimeout(t *testing.T) {
	w := s.exportWeb(t, onlyEast)
	w.east.set(taking(200 * time.Millisecond))
	w.startCalls(t, 75, bothCallers...)
	w.setPolicy(t, onlyEast+"http: {timeout: 100ms}, ")
	for _, cluster := range bothCallers {
		d := w.awaitSentence(t, cluster, causeWithin, explain.DetailTimeout, "The RoutingPolicy's http.timeout of 100 ms ends calls to us-east, whose answers usually begin after", "Raise that timeout")
		if d.Cause != explain.CauseRule {
			t.Errorf("the cause is %s", d.Cause)
		}
	}
}
