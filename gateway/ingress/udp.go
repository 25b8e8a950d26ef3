package ingress

import (
	"context"
	"errors"
	"sync"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/bulk"
	"github.com/causeway-mesh/causeway/gateway/internal/udp"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// newUDPFlows doubles the egress's limits: several gateways call, and each ends its own idle flows first.
func newUDPFlows(g *Ingress) *udp.Table[*tunnel.Incoming] {
	cfg := udp.DefaultConfig()
	cfg.MaxFlows, cfg.Idle, cfg.AnsweredIdle = 2*cfg.MaxFlows, 2*cfg.Idle, 2*cfg.AnsweredIdle
	cfg.CrowdedIdle *= 2
	return udp.NewTable[*tunnel.Incoming](cfg, telemetry.Ingress, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.draining
	})
}

// admitFlow is the rest of admitStream for a UDP port.
func (g *Ingress) admitFlow(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) (rest func(), reason tunnel.Reason) {
	flow, pod, reason := g.openFlow(ctx, in, c, served)
	if reason != allowed {
		return nil, reason
	}
	rec := g.recordStream(in, c, 0)
	done := g.account(&rec)
	return func() {
		res, err := g.carryFlow(in, c, flow, pod)
		pod.Close()
		flow.End()
		done(tunnel.Result{Sent: res.Sent, Received: res.Received, LocalFailed: errors.Is(err, udp.ErrRefused)}, err)
	}, allowed
}

func (g *Ingress) openFlow(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) (*udp.Flow, *udp.Pod, tunnel.Reason) {
	metrics := g.deps.Recorder.UDP(telemetry.Ingress, c.Port)
	pod, err := udp.Dial(g.deps.Pods, served, c.request(), g.deps.Room, metrics)
	if admission.Scarce(err) {
		g.udp.Evict()
		return nil, nil, tunnel.Full
	}
	if err != nil {
		if c.pod == "" {
			g.deps.Recorder.Ports().Outcome(c.Port, true)
		}
		g.deps.Log.Debug("no endpoint", "service", c.Port.String(), "error", err)
		c.dialError = endpoint.FailureOf(err).Kind
		return nil, nil, tunnel.NoEndpoint
	}
	flow := g.udp.Open(ctx, in, metrics)
	if flow == nil {
		pod.Close()
		return nil, nil, tunnel.Overloaded // Full would turn TCP away from this gateway too
	}
	return flow, pod, allowed
}

// carryFlow accepts a stream, and exchanges datagrams between it and a pod until either ends.
func (g *Ingress) carryFlow(in *tunnel.Incoming, c *call, flow *udp.Flow, pod *udp.Pod) (udp.Result, error) {
	if err := in.Accept(0); err != nil {
		return udp.Result{}, err
	}
	stream, err := udp.NewStream(in.Stream)
	if err != nil {
		return udp.Result{}, err
	}
	ctx, stop := context.WithCancelCause(flow.Context())
	defer stop(nil)
	var answers sync.WaitGroup
	defer answers.Wait()
	defer pod.Close()
	paceAnswers, paceRequests := g.pace(c.Port), g.pace(c.Port)
	answers.Go(func() {
		stop(pod.Receive(func(datagram []byte) {
			flow.Put(datagram)
			paceAnswers(bulk.DatagramCost + len(datagram))
		}))
	})
	return flow.Carry(ctx, udp.Relay{
		Link: stream,
		Deliver: func(datagram []byte) error {
			defer paceRequests(bulk.DatagramCost + len(datagram))
			err := pod.Send(datagram)
			if errors.Is(err, udp.ErrRefused) {
				stop(err)
			}
			return err
		},
		Check: func() error {
			if err := g.deps.Calls.Check(&c.Grant); err != nil {
				return err
			}
			return pod.Check(g.deps.Table().Served[c.Port])
		},
	})
}
