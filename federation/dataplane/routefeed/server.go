package routefeed

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// maxReport bounds one report: 250 peers with two gateways each take 60 KiB, 10,000 busy service
// ports and what Table.Unsettled tells up to 2 MiB, and the counts of requests up to 1.2 MiB. Pooled counts add 0.2 MiB.
// Pairs get what is left.
const maxReport = 4 << 20

// errOutdated ends the stream of a gateway below federation.MinLevel, which could ignore access rules and fences.
var errOutdated = status.Error(codes.FailedPrecondition, "this gateway's release is too old for its operator: run `causewayctl upgrade`, which gives both the same image tag")

// aliveEvery is how often a feeder with nothing new to say shows that it lives. A
// gateway obeys another feeder only after a much longer silence.
const aliveEvery = 2 * time.Second

// ServerDeps is what a Server works with.
type ServerDeps struct {
	// TLS must verify that the caller is a gateway of this cluster.
	TLS *tls.Config
	// OnReport is called for each report, from the stream's goroutine.
	OnReport func(table.GatewayReport)
	// OnHeartbeat is called four times a second for a gateway that sends heartbeats, and after
	// each of its reports. May be nil.
	OnHeartbeat func(instance string)
	// OnGone is called when a gateway's stream has ended, after that stream's last report.
	OnGone func(instance string)
	// Register adds other services for the same gateways, before serving begins. May be nil.
	Register func(grpc.ServiceRegistrar)
	// AliveEvery is how often the table in force is named again while it does not
	// change; 0 is 2 s.
	AliveEvery time.Duration
	// OnUnknown counts messages without a report, as a later version may send; they
	// are skipped. May be nil.
	OnUnknown func()
	Log       *slog.Logger
}

// Server feeds gateways. It serves nothing before the first Publish: a gateway
// that connects to a standby hears nothing and keeps what it has.
type Server struct {
	pb.UnimplementedRouteFeedServer
	deps ServerDeps

	mu    sync.Mutex
	table *table.Table  // nil until Publish, and after Silence
	wake  chan struct{} // closed and replaced at each change of table or orders
	// orders are the last ones, ordered counts them.
	orders  []federation.Order
	ordered uint64
	// confirmed is the last confirmation.
	confirmed confirmation

	feedsMu sync.Mutex // held while OnGone runs, so that it never comes after a successor's first report
	feeds   map[string]*feed
}

// feed is one gateway's stream. On an upgrade on one host a successor connects under the same
// name before its predecessor has gone: the newest counts.
type feed struct {
	instance string
	clock    gatewayClock
	pool     pooledCounts
}

// NewServer returns a server; Serve makes it work.
func NewServer(deps ServerDeps) *Server {
	deps.AliveEvery = cmp.Or(deps.AliveEvery, aliveEvery)
	return &Server{deps: deps, wake: make(chan struct{}), feeds: map[string]*feed{}}
}

// Publish makes t the table that every gateway gets. t must not be changed after.
func (s *Server) Publish(t table.Table) { s.set(&t) }

// Silence stops feeding, for a leader that has been superseded: gateways keep
// their table until the new leader feeds them.
func (s *Server) Silence() { s.set(nil) }

func (s *Server) set(t *table.Table) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table = t
	s.stir()
}

// stir wakes all streams; the caller holds mu.
func (s *Server) stir() {
	close(s.wake)
	s.wake = make(chan struct{})
}

// Order tells the gateways that are connected now what to do in drills. A gateway that
// connects later hears only the next orders: the time of these has begun to run.
func (s *Server) Order(orders []federation.Order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.orders = orders
	s.ordered++
	s.stir()
}

func (s *Server) lastOrders() ([]federation.Order, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.orders, s.ordered
}

func (s *Server) get() (*table.Table, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table, s.wake
}

// Serve answers on l until ctx ends, then closes every stream and returns.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := grpc.NewServer(
		grpc.Creds(credentials.NewTLS(s.deps.TLS)),
		grpc.MaxRecvMsgSize(maxReport),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 5 * time.Second, Timeout: 3 * time.Second}),
		grpc.ConnectionTimeout(5*time.Second),
	)
	pb.RegisterRouteFeedServer(server, s)
	if s.deps.Register != nil {
		s.deps.Register(server)
	}
	stop := context.AfterFunc(ctx, server.Stop)
	defer stop()
	if err := server.Serve(l); err != nil && ctx.Err() == nil {
		return fmt.Errorf("serving the route feed on %s: %w", l.Addr(), err)
	}
	return nil
}

// Feed is the gRPC handler of one gateway's stream.
func (s *Server) Feed(stream grpc.BidiStreamingServer[pb.GatewayMessage, pb.OperatorMessage]) error {
	resync := make(chan struct{}, 1) // receiver sends, sender drains; one pending request is enough
	received := make(chan error, 1)
	f := &feed{pool: pooledCounts{due: make(chan struct{}, 1)}}
	ready := make(chan struct{}) // closed after the first report
	go func() {
		received <- s.receive(stream, f, ready, resync)
		// Reports can still be read after the sender has seen the end, so only this goroutine knows which was the last.
		<-stream.Context().Done() // no lease is renewed after this
		s.gone(f)
	}()

	select {
	case err := <-received:
		return err
	case <-ready:
	}
	sent := s.send(stream, f, resync, received)
	s.deps.Log.Info("gateway's feed has ended", "gateway", f.instance, "error", sent)
	return sent
}

// begin makes f the newest stream of its gateway.
func (s *Server) begin(f *feed) {
	s.feedsMu.Lock()
	defer s.feedsMu.Unlock()
	s.feeds[f.instance] = f
}

// resume makes f its gateway's stream again if it has outlived a newer one, as after a failed handover.
func (s *Server) resume(f *feed) {
	s.feedsMu.Lock()
	defer s.feedsMu.Unlock()
	if s.feeds[f.instance] == nil {
		s.feeds[f.instance] = f
	}
}

// gone tells that a gateway has, unless it has another stream.
func (s *Server) gone(f *feed) {
	s.feedsMu.Lock()
	defer s.feedsMu.Unlock()
	if s.feeds[f.instance] == f {
		delete(s.feeds, f.instance)
		s.deps.OnGone(f.instance)
	}
}

// receive reads reports until the stream ends. f's instance is written once, before
// ready is closed.
func (s *Server) receive(stream grpc.BidiStreamingServer[pb.GatewayMessage, pb.OperatorMessage], f *feed, ready chan<- struct{}, resync chan<- struct{}) error {
	for first := true; ; {
		msg, err := stream.Recv()
		if err != nil {
			return err
		}
		f.clock.read(msg.GetClockUs())
		if msg.GetReport() == nil && !msg.GetResync() {
			if msg.GetHeartbeat() && !first {
				s.heartbeat(f)
			} else if s.deps.OnUnknown != nil {
				s.deps.OnUnknown()
			}
			continue
		}
		report, err := reportFromPB(msg.GetReport())
		if err != nil {
			return fmt.Errorf("reading report: %w", err)
		}
		if report.Level < federation.MinLevel {
			s.deps.Log.Warn("gateway is refused", "gateway", report.Instance, "error", errOutdated)
			return errOutdated
		}
		if first {
			f.instance = report.Instance
			s.begin(f)
			s.deps.Log.Info("gateway has connected", "gateway", report.Instance, "advertises", report.Advertise)
			close(ready)
			first = false
		}
		if report.Instance != f.instance {
			return fmt.Errorf("gateway %q changed its name to %q", f.instance, report.Instance)
		}
		s.pool(f, msg.GetCounts())
		s.deps.OnReport(report)
		s.resume(f) // after the report, or the newer stream could end between the two
		if msg.GetHeartbeat() {
			s.heartbeat(f)
		}
		if msg.GetResync() {
			select {
			case resync <- struct{}{}:
			default:
			}
		}
	}
}

func (s *Server) heartbeat(f *feed) {
	if s.deps.OnHeartbeat != nil {
		s.deps.OnHeartbeat(f.instance)
	}
}

// send writes the current table whenever it changes: full first, then deltas; and an
// empty delta now and then, which says that the feeder lives and stands by its table.
func (s *Server) send(stream grpc.BidiStreamingServer[pb.GatewayMessage, pb.OperatorMessage], f *feed, resync <-chan struct{}, received <-chan error) error {
	alive := time.NewTicker(s.deps.AliveEvery)
	defer alive.Stop()
	var sent *table.Table
	var confirmed confirmation
	again := false
	_, heard := s.lastOrders()
	for {
		tbl, wake := s.get()
		if orders, number := s.lastOrders(); number != heard {
			heard = number
			if err := stream.Send(ordersToPB(orders)); err != nil {
				return err
			}
		}
		if tbl != nil && (again || sent == nil || sent.Version != tbl.Version) {
			if err := stream.Send(message(sent, *tbl)); err != nil {
				return err
			}
		}
		if last := s.lastConfirmation(); tbl != nil && last.version == tbl.Version && (last != confirmed || sent == nil) && !last.at.IsZero() {
			if msg := f.clock.message(last); msg != nil {
				if err := stream.Send(msg); err != nil {
					return err
				}
			}
			confirmed = last
		}
		sent, again = tbl, false
		select {
		case <-wake:
		case <-alive.C:
			again = true
		case <-f.pool.due:
			if counts := f.pool.take(); tbl != nil && len(counts) > 0 { // only the leader relays, or calls would count twice
				if err := stream.Send(&pb.OperatorMessage{Body: &pb.OperatorMessage_Counts{Counts: countsToPB(counts)}}); err != nil {
					return err
				}
			}
		case <-resync:
			sent = nil
		case err := <-received:
			return err
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

func message(sent *table.Table, next table.Table) *pb.OperatorMessage {
	if sent == nil {
		return &pb.OperatorMessage{Body: &pb.OperatorMessage_Full{Full: tableToPB(next)}}
	}
	if sent.Version == next.Version { // it stands: nothing to compare
		same := &pb.Delta{Base: versionToPB(sent.Version), Version: versionToPB(next.Version)}
		return &pb.OperatorMessage{Body: &pb.OperatorMessage_Delta{Delta: same}}
	}
	return &pb.OperatorMessage{Body: &pb.OperatorMessage_Delta{Delta: diff(*sent, next)}}
}
