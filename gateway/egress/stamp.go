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
func (p *passage) stamped() tunnel.Local {
	return httpproxy.NewStampedConn(p.up.Endpoint, p.rec.Cluster, p.grant.CurrentCaller, p.countUnstampable)
}

// unstamped is the connection to a pod of an HTTP port that gets no caller header, not even the client's.
func (p *passage) unstamped() tunnel.Filter {
	return httpproxy.NewUnstampedConn(p.up.Endpoint, p.countUnstampable)
}

func (p *passage) countUnstampable(error) {
	p.e.deps.Recorder.Refusals().Closed(telemetry.Egress, p.port, p.rec.Cluster, p.grant.CurrentCaller(), telemetry.ReasonUnstampable)
}

// copyBoth is pipes.splice where the bytes are read on their way. pod leads to the passage's endpoint.
func (p *passage) copyBoth(pod tunnel.Local, first []byte) (tunnel.Result, error) {
	var wg sync.WaitGroup
	var sent int64
	var outErr error
	wg.Go(func() {
		sent, outErr = io.Copy(pod, io.MultiReader(bytes.NewReader(first), p.local()))
		outErr = halfClose(pod, p.local(), outErr)
	})
	received, err := io.Copy(p.local(), pod)
	err = halfClose(p.local(), p.up.Endpoint, err)
	wg.Wait()
	_ = p.client.Close()
	_ = pod.Close()
	return spliced(sent, received, outErr, err)
}
