package egress

import (
	"errors"
	"io"
	"net"
	"sync"

	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// maxPipes bounds how many directions of local clients are copied by the kernel alone. Each holds a
	// pipe, two descriptors, from its first byte to its last; no idle client shall.
	maxPipes = 16
	// piped is how many bytes go through a pipe until another one may have it.
	piped = 8 << 20
)

// pipes holds a value for each pipe that local clients use; full = all are in use.
type pipes chan struct{}

// carry copies what src gives until its end.
func (p pipes) carry(dst, src *socket.Conn) (int64, error) {
	n, bulk, err := tunnel.Copy(dst, src)
	for bulk {
		var more int64
		select {
		case p <- struct{}{}:
			more, err = socket.Move(dst, src, piped)
			<-p
			if n += more; err != nil {
				if errors.Is(err, io.EOF) {
					err = nil
				}
				return n, err
			}
		default:
		}
		more, bulk, err = tunnel.Copy(dst, src)
		n += more
	}
	return n, err
}

// splice carries bytes between a client and an endpoint of our own cluster, first
// those that were read early. A failure resets both.
func (p pipes) splice(client, endpoint *socket.Conn, first []byte) (tunnel.Result, error) {
	return p.spliceFiltered(client, unfiltered{endpoint}, first)
}

// unfiltered is a tunnel.Filter that changes nothing.
type unfiltered struct{ *socket.Conn }

func (u unfiltered) Socket() *socket.Conn { return u.Conn }

func (unfiltered) Transparent() bool { return true }

// spliceFiltered is splice, with the client's bytes going through a filter until that is transparent.
func (p pipes) spliceFiltered(client *socket.Conn, filter tunnel.Filter, first []byte) (tunnel.Result, error) {
	endpoint := filter.Socket()
	var wg sync.WaitGroup
	var sent int64
	var outErr error
	wg.Go(func() {
		n, err := filter.Write(first)
		var filtered, rest int64
		var ended bool
		if err == nil {
			filtered, ended, err = tunnel.CopyFiltered(filter, client)
		}
		if err == nil && !ended {
			rest, err = p.carry(endpoint, client)
		}
		sent, outErr = int64(n)+filtered+rest, halfClose(filter, client, err)
	})
	received, inErr := p.carry(client, endpoint)
	inErr = halfClose(client, endpoint, inErr)
	wg.Wait()
	_ = client.Close()
	_ = endpoint.Close()
	return spliced(sent, received, outErr, inErr)
}

// spliced is the result of both directions of a splice. It is the pod that has failed if a write to it or a read from it
// has, other than by our own reset.
func spliced(sent, received int64, outErr, inErr error) (tunnel.Result, error) {
	failed := func(err error, op string) bool {
		e, ok := errors.AsType[*net.OpError](err)
		return ok && e.Op == op && !errors.Is(err, net.ErrClosed)
	}
	return tunnel.Result{Sent: sent, Received: received, LocalFailed: !failed(outErr, "write") && !failed(inErr, "read")}, errors.Join(outErr, inErr)
}

// halfClose passes on the end of src to dst, or resets both after a failure.
func halfClose(dst, src tunnel.Local, err error) error {
	if err == nil {
		_ = dst.CloseWrite() // fails only when dst is gone, which its reader sees
		return nil
	}
	tunnel.Reset(dst)
	tunnel.Reset(src)
	return err
}
