package gateway_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"path"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// starvedRoom is that of a gateway which gets 10m, however much the tests' process uses. It leaves transfers about 1 MiB a second.
func starvedRoom(t *testing.T) *admission.Room {
	room, began := slowRoom(t, 50*time.Millisecond), time.Now()
	room.CPU.Used = func() time.Duration { return time.Since(began) / 100 }
	return room
}

// heavyLoad is a way in which a service's bytes pass a gateway that is short of CPU.
type heavyLoad struct {
	at          placement
	short       federation.ClusterName
	version     httpVersion
	appProtocol string
	upload      bool
}

func heavyLoads() map[string]heavyLoad {
	loads := map[string]heavyLoad{}
	for where, l := range map[string]heavyLoad{
		"at the caller": {at: throughPair, short: "eu-west"}, "at the exporter": {at: throughPair, short: "us-east"}, "to local pods": {at: ownCluster, short: "eu-west"},
	} {
		for appProtocol, version := range map[string]httpVersion{"http": http1, "kubernetes.io/h2c": h2c, "tcp": http1} {
			for _, upload := range []bool{false, true} {
				l.appProtocol, l.version, l.upload = appProtocol, version, upload
				loads[fmt.Sprintf("%s %s, upload %t", path.Base(appProtocol), where, upload)] = l
			}
		}
	}
	return loads
}

// bodyPod answers a POST with status 200 if it has the body, and any other request with that body.
func bodyPod(t *testing.T, body []byte) string {
	l := listen(t)
	server := &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
			_, _ = w.Write(body)
		} else if got, _ := io.ReadAll(r.Body); !bytes.Equal(got, body) {
			w.WriteHeader(http.StatusBadRequest)
		}
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	t.Cleanup(func() { _ = server.Close(); serving.Wait() })
	return l.Addr().String()
}

// move passes the body once, and says what was wrong with it.
func (l heavyLoad) move(ctx context.Context, c *httpClient, body []byte) error {
	method, sent, want := http.MethodGet, []byte(nil), body
	if l.upload {
		method, sent, want = http.MethodPost, body, nil
	}
	request, _ := http.NewRequestWithContext(ctx, method, c.url, bytes.NewReader(sent)) // the address is valid
	response, err := c.Transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if reply := replyOf(response); reply.status != http.StatusOK || reply.body != string(want) {
		return fmt.Errorf("status %d with %d of %d bytes: %w", reply.status, len(reply.body), len(want), reply.cut)
	}
	return nil
}

func TestTransfersAreSlowedDownWholeAndNamed(t *testing.T) {
	t.Parallel()
	body := make([]byte, 1<<19)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	together(t, heavyLoads(), func(t *testing.T, l heavyLoad) {
		s := l.at.importsWithoutStalls(t, httpExport{pods: []string{bodyPod(t, body)}, appProtocol: l.appProtocol,
			rooms: map[federation.ClusterName]*admission.Room{l.short: starvedRoom(t)}})
		quiet, short := s.sibling(t, "quiet", startWebPods(t, "quiet", 1).addresses...), s.consumer
		if l.short != short.cluster {
			short = s.exporter
		}
		heavy := s.client(t, l.version)
		await(t, "a transfer to wait", func() bool {
			if err := l.move(t.Context(), heavy, body); err != nil {
				t.Fatal(err)
			}
			quiet.once(t, l.version, http.MethodPost, "/").wantStatus(t, http.StatusOK)
			return len(short.gw.Report().CPU.Paced) > 0
		})
		if cpu := short.gw.Report().CPU; len(cpu.Paced) != 1 || cpu.Paced[0].Port != port || cpu.Paced[0].Share != 1000 || len(cpu.Shed) > 0 {
			t.Errorf("the gateway reports %+v, want only the transfers of %s", cpu, port)
		}
	})
}

func TestDatagramsAreSlowedDownAndNamed(t *testing.T) {
	t.Parallel()
	together(t, map[string]federation.ClusterName{"at the caller": "eu-west", "at the exporter": "us-east"}, func(t *testing.T, cluster federation.ClusterName) {
		pod, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer pod.Close()
		s := throughPair.importsWithoutStalls(t, httpExport{pods: startWebPods(t, "quiet", 1).addresses,
			rooms: map[federation.ClusterName]*admission.Room{cluster: starvedRoom(t)}})
		route, address := s.consumer.table.Routes[port], unusedUDP(t)
		route.Port.Protocol, route.AppProtocol, route.EgressPort = federation.UDP, "", netip.MustParseAddrPort(address).Port()
		s.exporter.publish(t, func(x *table.Table) {
			x.Served[route.Port] = table.Served{Port: route.Port, Endpoints: []string{pod.LocalAddr().String()}}
		})
		s.consumer.publish(t, func(x *table.Table) { x.Routes[route.Port] = route })
		client, err := net.Dial("udp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		short := map[federation.ClusterName]*node{"eu-west": s.consumer, "us-east": s.exporter}[cluster]
		await(t, "datagrams to wait", func() bool {
			for range 500 {
				_, _ = client.Write([]byte("x")) // fails until the port is open
			}
			s.once(t, http1, http.MethodPost, "/").wantStatus(t, http.StatusOK)
			return len(short.gw.Report().CPU.Paced) > 0
		})
		if paced := short.gw.Report().CPU.Paced; len(paced) != 1 || paced[0].Port != route.Port {
			t.Errorf("the gateway reports %+v, want only %s", paced, route.Port)
		}
	})
}
