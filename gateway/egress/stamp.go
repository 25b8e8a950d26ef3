package egress

import (
	"bytes"
	"io"
	"sync"

	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// stampedSplice is pipes.splice for a pod that gets the caller header.
func (p *passage) stampedSplice(client, endpoint *socket.Conn, first []byte) (tunnel.Result, error) {
	e, self := p.e, p.rec.Cluster
	caller := p.grant.CurrentCaller
	pod := httpproxy.NewStampedConn(endpoint, self, caller, func(error) {
		e.deps.Recorder.Refusals().Closed(telemetry.Egress, p.port, self, caller(), telemetry.ReasonUnstampable)
	})
	var wg sync.WaitGroup
	var sent int64
	var outErr error
	wg.Go(func() {
		sent, outErr = io.Copy(pod, io.MultiReader(bytes.NewReader(first), client))
		outErr = halfClose(endpoint, client, outErr)
	})
	received, err := io.Copy(client, pod)
	err = halfClose(client, endpoint, err)
	wg.Wait()
	_ = client.Close()
	_ = pod.Close()
	return spliced(sent, received, outErr, err)
}
