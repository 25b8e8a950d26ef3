package dispatch

import (
	"bufio"
	"context"
	"io"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// The limits of clients that redeem a join token. They are the only ones without a trusted certificate.
const (
	maxJoins          = 8
	maxJoinsPerSource = 4
	joinsPerSecond    = 10
	joinBurst         = 20
	joinTimeout       = 15 * time.Second
	// maxJoinBytes is what a client may send after its ClientHello.
	maxJoinBytes = 48 << 10
	// recordHandshake is the type of the TLS record that holds a ServerHello.
	recordHandshake = 22
)

// joinLimits bounds redemptions apart from everything else, so that they take no place from peers.
type joinLimits struct {
	open *admission.Limit[netip.Addr]
	rate *rate.Limiter
}

func newJoinLimits() joinLimits {
	return joinLimits{open: admission.NewLimit[netip.Addr](maxJoins, maxJoinsPerSource), rate: rate.NewLimiter(joinsPerSecond, joinBurst)}
}

// relayJoin passes a redemption on, unread, to the leading operator. Unless the operator accepts the
// ClientHello, the client gets the same alert as any unknown one.
func (d *Dispatcher) relayJoin(ctx context.Context, a *Conn, name string) {
	client := a.Conn
	if _, ok := federation.TokenOfServerName(d.cfg.Federation, d.cfg.Cluster, name); !ok {
		d.refuse(client, "protocol")
		return
	}
	if !d.joins.open.Take(a.source) {
		d.refuse(client, "join_limit")
		return
	}
	defer d.joins.open.Give(a.source)
	if !d.joins.rate.Allow() {
		d.refuse(client, "join_limit")
		return
	}
	operator, err := d.dialLeader(ctx)
	if err != nil {
		d.refuse(client, "join_closed")
		return
	}
	defer func() { _ = operator.Close() }()
	defer context.AfterFunc(ctx, func() { _ = operator.Close() })()
	until := time.Now().Add(joinTimeout)
	_, _ = client.SetDeadline(until), operator.SetDeadline(until)

	answer := bufio.NewReader(operator)
	_, _ = operator.Write(a.head) // after an error no answer comes
	if first, err := answer.Peek(1); err != nil || first[0] != recordHandshake {
		d.refuse(client, "join_closed")
		return
	}
	a.Admitted()
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.CopyN(operator, client, maxJoinBytes)
		_ = closeWrite(operator)
	})
	_, _ = io.Copy(client, answer)
	_ = closeWrite(client)
	_ = client.SetReadDeadline(time.Now().Add(refuseTimeout)) // a close with unread bytes could reset the answer
	sending.Wait()
}
