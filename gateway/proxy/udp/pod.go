package udp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// podBuffer is asked for as the receive buffer of a flow's socket; only waiting datagrams use it.
const podBuffer = 2 << 20

// ErrRefused is an ICMP error for a datagram to a pod, usually "port unreachable".
var ErrRefused = endpoint.ErrDatagramsRefused

// Dial connects a flow to a pod of this cluster. UDP has no handshake that would show a closed port, so it fails
// if all pods have lately refused a datagram, unless r names one.
func Dial(pods *picker.Watch, served table.Served, r endpoint.Request, room *admission.Room, metrics *telemetry.UDP) (*Pod, error) {
	for range 1 + len(served.Endpoints) + len(served.Drained) {
		pick, err := pods.Pick(&served, r, nil)
		if err != nil {
			return nil, err
		}
		if pick.Done(); pick.Closed {
			break
		}
		p := &Pod{pods: pods, pick: pick, metrics: metrics, name: r.Pod, address: pick.Pod.Address}
		switch err = p.dial(room); {
		case err == nil:
			return p, nil
		case admission.Scarce(err) || r.Pod != "":
			return nil, err
		}
		pick.ReportClosed()
	}
	return nil, fmt.Errorf("%w: %w", endpoint.ErrNone, ErrRefused)
}

// Pod is one flow's socket to a pod of this cluster.
type Pod struct {
	pods          *picker.Watch
	pick          picker.Pick
	metrics       *telemetry.UDP
	name, address string // name is empty unless the client has asked for this pod
	conn          *net.UDPConn
}

func (p *Pod) dial(room *admission.Room) error {
	to, err := netip.ParseAddrPort(p.address)
	if err != nil {
		return err
	}
	if p.conn, err = net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)); err != nil {
		return err
	}
	if room.Reserved(p.conn) {
		p.Close()
		return fmt.Errorf("dialing %s: %w", to, syscall.EMFILE)
	}
	_ = p.conn.SetReadBuffer(podBuffer) // the default works too, for smaller bursts
	return nil
}

// Check returns ErrMove if the pod no longer serves the port, or should not.
func (p *Pod) Check(served table.Served) error {
	if p.name != "" && served.Pods[p.name] == p.address || p.name == "" && p.pods.Keeps(&served, p.pick.Pod) {
		return nil
	}
	return ErrMove
}

// Send sends one datagram. An error other than ErrRefused concerns only that datagram.
func (p *Pod) Send(datagram []byte) error {
	_, err := p.conn.Write(datagram)
	return p.classify(err)
}

func (p *Pod) classify(err error) error {
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) {
		p.pick.ReportClosed()
		return fmt.Errorf("%w: %s: %w", ErrRefused, p.address, err)
	}
	return err
}

// Receive calls deliver with each datagram, which is valid during the call. It returns nil after Close.
func (p *Pod) Receive(deliver func([]byte)) error {
	raw, err := p.conn.SyscallConn()
	each := func(m message) { deliver(m.data) }
	for err == nil || errors.Is(err, syscall.EMSGSIZE) { // the kernel has learnt a smaller path MTU
		err = readMessage(raw, nil, each)
	}
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return p.classify(err)
}

func (p *Pod) send(frames []byte) error {
	for len(frames) > 0 {
		var datagram []byte
		datagram, frames = cutFrame(frames)
		if err := p.Send(datagram); errors.Is(err, ErrRefused) {
			return err
		} else if err != nil {
			p.metrics.Dropped(telemetry.DropSendError, 1)
		}
	}
	return nil
}

func (p *Pod) closeWrite() { p.Close() }
func (p *Pod) abort()      { p.Close() }

// Close implements Link.
func (p *Pod) Close() { _ = p.conn.Close() }
