package routefeed

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

const (
	// maxTable bounds one message from an operator: 10,000 routes over 12 clusters
	// take about 4 MiB.
	maxTable = 64 << 20
	// reportEvery is how often a gateway reports when nothing changes.
	reportEvery = time.Second
	// heartbeatEvery is how often a gateway shows that its node lives. Reports are too large for that.
	heartbeatEvery = 250 * time.Millisecond
	// resolveEvery is how often operator names are looked up again, and resolveSoon how often
	// for restlessFor after a feed has ended: operators are being replaced then, and the next
	// leader is one that we may not know. Until we do it learns neither that we drain nor what
	// we see, and passes no gossip.
	resolveEvery = 5 * time.Second
	resolveSoon  = 500 * time.Millisecond
	restlessFor  = 30 * time.Second
	backoffMin   = 100 * time.Millisecond
	backoffMax   = 2 * time.Second
)

// ClientConfig says where the operators are.
type ClientConfig struct {
	// Operators are "host:port"; a host that is a name may stand for several
	// replicas (a headless Service), each of which gets a stream of its own.
	Operators []string
}

// Validate reports every fault at once.
func (c ClientConfig) Validate() error {
	var errs []error
	if len(c.Operators) == 0 {
		errs = append(errs, errors.New("no operator address: give at least one host:port"))
	}
	for _, a := range c.Operators {
		if _, _, err := net.SplitHostPort(a); err != nil {
			errs = append(errs, fmt.Errorf("operator address %q: %w", a, err))
		}
	}
	return errors.Join(errs...)
}

// ClientDeps is what a Client works with.
type ClientDeps struct {
	// TLS must verify that the server is an operator of this cluster.
	TLS *tls.Config
	// Report returns the gateway's evidence of this moment.
	Report func() table.GatewayReport
	// Apply takes a complete table; the gateway decides whether it obeys it.
	Apply func(table.Table)
	// Confirm takes a moment at which the policy store stood by a table. May be nil.
	Confirm func(table.Version, time.Time)
	// Order takes all drills that concern the gateway. May be nil.
	Order func([]federation.Order)
	// Counts returns the calls that have ended since it was last called, and Pool takes those of the cluster's other
	// gateways. Both or neither may be nil.
	Counts func() degraded.Counts
	Pool   func(degraded.Counts)
	// OnUnknown counts messages of a kind that a later version may send; they are
	// skipped. May be nil.
	OnUnknown func()
	// Connected runs other streams on the connection to one operator. It has a goroutine of its own,
	// and must return when ctx ends with the connection. May be nil.
	Connected func(ctx context.Context, conn grpc.ClientConnInterface)
	// Lookup tells the addresses of a host; nil is the system's resolver.
	Lookup func(ctx context.Context, host string) ([]string, error)
	Log    *slog.Logger
}

// Client is a gateway's side of the feed: a stream to every operator replica.
type Client struct {
	cfg  ClientConfig
	deps ClientDeps
	zero time.Time // of the clock that operators are told

	ended chan struct{} // from feeds that had stood to Run; buffer 1, full = already told

	mu   sync.Mutex
	wake chan struct{} // closed and replaced by Poke

	counts ownCounts
}

// NewClient checks cfg; Run makes it work.
func NewClient(cfg ClientConfig, deps ClientDeps) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Lookup == nil {
		deps.Lookup = net.DefaultResolver.LookupHost
	}
	return &Client{cfg: cfg, deps: deps, zero: time.Now(), ended: make(chan struct{}, 1), wake: make(chan struct{})}, nil
}

// Poke sends a report now instead of at the next tick.
func (c *Client) Poke() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.wake)
	c.wake = make(chan struct{})
}

func (c *Client) poked() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wake
}

// Run keeps a stream to every address that the operators' names resolve to,
// until ctx ends.
func (c *Client) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	running := map[string]context.CancelFunc{}
	timer := time.NewTimer(resolveEvery)
	defer timer.Stop()
	for restless := (time.Time{}); ; {
		c.reconcile(ctx, &wg, running)
		if time.Now().Before(restless) {
			timer.Reset(resolveSoon)
		} else {
			timer.Reset(resolveEvery)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.ended:
			restless = time.Now().Add(restlessFor)
		case <-timer.C:
		}
	}
}

// reconcile starts a session per resolved address and ends those of addresses
// that are gone. A name that does not resolve now changes nothing.
func (c *Client) reconcile(ctx context.Context, wg *sync.WaitGroup, running map[string]context.CancelFunc) {
	want, complete := c.resolve(ctx)
	for addr := range want {
		if running[addr] != nil {
			continue
		}
		session, cancel := context.WithCancel(ctx)
		running[addr] = cancel
		wg.Go(func() { c.session(session, addr) })
	}
	for addr, cancel := range running {
		if complete && !want[addr] {
			cancel()
			delete(running, addr)
		}
	}
}

func (c *Client) resolve(ctx context.Context) (addrs map[string]bool, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, resolveEvery)
	defer cancel()
	addrs, complete = map[string]bool{}, true
	for _, a := range c.cfg.Operators {
		host, port, _ := net.SplitHostPort(a)
		if net.ParseIP(host) != nil {
			addrs[a] = true
			continue
		}
		ips, err := c.deps.Lookup(ctx, host)
		if err != nil {
			complete = false
			c.deps.Log.Debug("looking up operators", "host", host, "error", err)
		}
		for _, ip := range ips {
			addrs[net.JoinHostPort(ip, port)] = true
		}
	}
	return addrs, complete
}

// session keeps one stream to addr open until ctx ends.
func (c *Client) session(ctx context.Context, addr string) {
	retry := backoff.Backoff{Min: backoffMin, Max: backoffMax}
	for ctx.Err() == nil {
		started := time.Now()
		err := c.stream(ctx, addr)
		if ctx.Err() != nil {
			return
		}
		if time.Since(started) > backoffMax {
			retry.Reset()
		}
		wait := retry.Next()
		c.deps.Log.Debug("operator's feed has ended", "operator", addr, "error", err, "retry", wait)
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

func (c *Client) stream(ctx context.Context, addr string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithNoProxy(), // the operator is in this cluster, whatever HTTPS_PROXY says
		grpc.WithTransportCredentials(credentials.NewTLS(c.deps.TLS)),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxTable)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second, PermitWithoutStream: true}),
	)
	if err != nil {
		return fmt.Errorf("dialing operator %s: %w", addr, err)
	}
	defer func() { _ = conn.Close() }()
	feed, err := pb.NewRouteFeedClient(conn).Feed(ctx)
	if err != nil {
		return fmt.Errorf("opening the feed at %s: %w", addr, err)
	}
	defer c.end() // only now: it has been connected
	var others sync.WaitGroup
	defer others.Wait()
	if c.deps.Connected != nil {
		others.Go(func() { c.deps.Connected(ctx, conn) })
	}
	resync := make(chan struct{}, 1)
	received := make(chan error, 1)
	go func() { received <- c.receive(feed, resync) }()
	err = c.report(ctx, feed, resync, received)
	cancel()
	return err
}

// report sends reports until the stream ends; it is the stream's only sender.
func (c *Client) report(ctx context.Context, feed pb.RouteFeed_FeedClient, resync <-chan struct{}, received chan error) error {
	ticker := time.NewTicker(reportEvery)
	defer ticker.Stop()
	heartbeat := time.NewTicker(heartbeatEvery)
	defer heartbeat.Stop()
	var poked <-chan struct{}
	for due, again := true, false; ; {
		msg := &pb.GatewayMessage{Heartbeat: true, Resync: again}
		if due {
			poked = c.poked()
			msg.Report, msg.Counts = reportToPB(c.deps.Report()), c.counts.latest(c.deps.Counts)
		}
		if c.deps.Confirm != nil {
			msg.ClockUs = max(1, time.Since(c.zero).Microseconds())
		}
		fitPairs(msg)
		if err := feed.Send(msg); err != nil {
			return errors.Join(err, <-received)
		}
		heartbeat.Reset(heartbeatEvery)
		due, again = true, false
		select {
		case <-heartbeat.C:
			due = false
		case <-ticker.C:
		case <-poked:
		case <-resync:
			again = true
		case err := <-received:
			return err
		case <-ctx.Done():
			<-received
			return ctx.Err()
		}
	}
}

// receive applies tables until the stream ends.
func (c *Client) receive(feed pb.RouteFeed_FeedClient, resync chan<- struct{}) error {
	var held *table.Table
	for {
		msg, err := feed.Recv()
		if err != nil {
			return err
		}
		if msg.GetBody() == nil { // the oneof has a member that we do not know
			if c.deps.OnUnknown != nil {
				c.deps.OnUnknown()
			}
			continue
		}
		if orders := msg.GetOrders(); orders != nil {
			c.order(orders)
			continue
		}
		if counts := msg.GetCounts(); counts != nil {
			if c.deps.Pool != nil {
				c.deps.Pool(countsFromPB(counts))
			}
			continue
		}
		if confirmed := msg.GetConfirmation(); confirmed != nil {
			if c.deps.Confirm != nil {
				c.deps.Confirm(versionFromPB(confirmed.GetVersion()), c.zero.Add(min(time.Duration(confirmed.GetClockUs())*time.Microsecond, time.Since(c.zero))))
			}
			continue
		}
		next, err := c.next(held, msg)
		if err != nil {
			c.deps.Log.Warn("asking for a full table", "error", err)
			select {
			case resync <- struct{}{}:
			default:
			}
			continue
		}
		held = &next
		c.deps.Apply(next)
	}
}

// end tells Run that a feed has ended. It never waits.
func (c *Client) end() {
	select {
	case c.ended <- struct{}{}:
	default:
	}
}

func (c *Client) order(in *pb.Orders) {
	orders, err := ordersFromPB(in)
	if err != nil {
		c.deps.Log.Warn("an operator's orders for drills are refused", "error", err)
		return
	}
	if c.deps.Order != nil {
		c.deps.Order(orders)
	}
}

func (c *Client) next(held *table.Table, msg *pb.OperatorMessage) (table.Table, error) {
	if full := msg.GetFull(); full != nil {
		return tableFromPB(full)
	}
	if held == nil {
		return table.Table{}, errBase
	}
	delta := msg.GetDelta()
	if v := held.Version; versionFromPB(delta.GetBase()) == v && versionFromPB(delta.GetVersion()) == v {
		return *held, nil // the feeder lives and stands by its table
	}
	return apply(*held, delta)
}
