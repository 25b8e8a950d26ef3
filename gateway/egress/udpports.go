package egress

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// udpPorts are the egress ports of UDP routes, and their flows.
type udpPorts struct {
	e       *Egress
	cfg     udp.Config
	table   *udp.Table[flowKey]
	open    map[netip.AddrPort]*udpPort // only Run uses it
	leaving atomic.Bool

	mu    sync.Mutex // orders the start of a flow before stop's wait
	flows sync.WaitGroup
}

// udpPort is one open port.
type udpPort struct {
	*udp.Port
	to      destination
	metrics *telemetry.UDP
	cancel  context.CancelFunc // ends its flows
}

func (p *udpPort) close() {
	p.cancel()
	p.Close()
}

type flowKey struct {
	port   *udpPort
	client udp.Client
}

func newUDPPorts(e *Egress) *udpPorts {
	u := &udpPorts{e: e, cfg: udp.DefaultConfig(), open: map[netip.AddrPort]*udpPort{}}
	u.table = udp.NewTable[flowKey](u.cfg, telemetry.Egress, u.leaving.Load)
	return u
}

// apply opens and closes ports, and adds to failed those that cannot be opened.
func (u *udpPorts) apply(ctx context.Context, want map[uint16]destination, failed map[destination]string) {
	for at, p := range u.open {
		if want[at.Port()] != p.to {
			p.close()
			delete(u.open, at)
		}
	}
	for n, to := range want {
		for _, ip := range [...]netip.Addr{u.e.cfg.Local, u.e.cfg.SecondLocal} {
			at := netip.AddrPortFrom(ip, n)
			if !to.IsUDP() || !ip.IsValid() || u.open[at] != nil {
				continue
			}
			if err := u.listen(ctx, at, to); err != nil {
				failed[to] = err.Error()
			}
		}
	}
}

func (u *udpPorts) listen(ctx context.Context, at netip.AddrPort, to destination) error {
	socket, err := udp.Listen(ctx, at)
	if err != nil {
		return err
	}
	p := &udpPort{Port: socket, to: to, metrics: u.e.deps.Recorder.UDP(telemetry.Egress, to.Port)}
	ctx, p.cancel = context.WithCancel(ctx)
	u.open[at] = p
	u.e.work.Go(func() {
		pace := u.e.pace(to.Port)
		p.Serve(p.metrics, func(c udp.Client, datagram []byte) {
			u.take(ctx, flowKey{p, c}, datagram)
			pace(bulk.DatagramCost + len(datagram)) // the kernel drops what comes meanwhile beyond its buffer
		})
	})
	return nil
}

// take gives a client's datagram to its flow, or to a new one. It never blocks.
func (u *udpPorts) take(ctx context.Context, key flowKey, datagram []byte) {
	if f := u.table.Get(key); f != nil && f.Put(datagram) {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	room, metrics, service := u.e.deps.Room, key.port.metrics, key.port.to.Port.Service
	if u.leaving.Load() {
		metrics.Dropped(telemetry.DropFlowEnded, 1)
		return
	}
	if room.TakeFor(service) != "" {
		u.table.Evict() // for the client's next try
		metrics.Dropped(telemetry.DropMemory, 1)
		return
	}
	f := u.table.Open(ctx, key, metrics)
	if f == nil {
		room.GiveFor(service)
		metrics.Dropped(telemetry.DropFlowLimit, 1)
		return
	}
	f.Put(datagram)
	u.flows.Add(1)
	u.e.workers.Go(func() {
		defer u.flows.Done()
		defer room.GiveFor(service)
		u.serve(f, key)
	})
}

// stop takes no more datagrams, and closes the ports when the flows have ended.
func (u *udpPorts) stop() {
	for at, p := range u.open {
		if err := p.StopReceiving(); err != nil {
			u.e.deps.Log.Warn("UDP port is closed before its last answers", "address", at.String(), "error", err)
			p.close()
		}
	}
	u.mu.Lock()
	u.leaving.Store(true)
	u.mu.Unlock()
	u.flows.Wait()
	for _, p := range u.open {
		p.close()
	}
}
