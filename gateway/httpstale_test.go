package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
)

// oneAnswerPods starts pods that answer a connection's first request, and close it when a second one arrives.
// They answer nothing until they have got `together` requests between them, so that the pool keeps as many connections.
func oneAnswerPods(t *testing.T, pods, together int) (addresses []string) {
	t.Helper()
	var arrived atomic.Int64
	all := make(chan struct{})
	for range pods {
		addresses = append(addresses, rawPod(t, func(c net.Conn) {
			defer func() { _ = c.Close() }()
			r := bufio.NewReader(c)
			if _, err := readRawHead(r); err != nil {
				return
			}
			if arrived.Add(1) == int64(together) {
				close(all)
			}
			select {
			case <-all:
				_, _ = io.WriteString(c, ordinaryResponse)
				_, _ = readRawHead(r)
			case <-t.Context().Done():
			}
		}))
	}
	return addresses
}

// A server that reloads closes all its idle connections at once: the resend must not take the next of them.
func TestHTTPGETIsAnsweredHoweverManyPooledConnectionsClose(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		for _, pods := range []int{1, 3} {
			for _, pooled := range []int{1, 2, 12} {
				t.Run(fmt.Sprintf("%d pods, %d connections", pods, pooled), func(t *testing.T) {
					s := at.imports(t, httpExport{pods: oneAnswerPods(t, pods, pooled)})
					var clients []rawConn
					for range pooled {
						c := dialRaw(t, s.address)
						if _, err := io.WriteString(c, ordinaryRequest); err != nil {
							t.Fatal(err)
						}
						clients = append(clients, c)
					}
					for _, c := range clients {
						c.exchange(t, "").wantStatus(t, http.StatusOK)
					}
					clients[0].ordinary(t, 2*pooled)
				})
			}
		}
	})
}
