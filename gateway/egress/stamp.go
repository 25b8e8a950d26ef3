package egress

import (
	"bytes"
	"io"
	"sync"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// stamped is the connection to a pod that gets the caller header.
func (p *passage) stamped() io.ReadWriteCloser {
	e, self, caller := p.e, p.rec.Cluster, p.grant.CurrentCaller
	return httpproxy.NewStampedConn(p.up.Endpoint, self, caller, func(error) {
		e.deps.Recorder.Refusals().Closed(telemetry.Egress, p.port, self, caller(), telemetry.ReasonUnstampable)
	})
}

// copyBoth is pipes.splice where the bytes are read on their way. pod leads to the passage's endpoint.
func (p *passage) copyBoth(pod io.ReadWriteCloser, first []byte) (tunnel.Result, error) {
	var wg sync.WaitGroup
	var sent int64
	var outErr error
	wg.Go(func() {
		sent, outErr = io.Copy(pod, io.MultiReader(bytes.NewReader(first), p.local()))
		outErr = halfClose(p.up.Endpoint, p.local(), outErr)
	})
	received, err := io.Copy(p.local(), pod)
	err = halfClose(p.local(), p.up.Endpoint, err)
	wg.Wait()
	_ = p.client.Close()
	_ = pod.Close()
	return spliced(sent, received, outErr, err)
}
