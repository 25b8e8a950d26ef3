package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// lines are the operator's ways to its control plane, which drills may cut.
type lines map[federation.ControlPlane]*sever.Line

// newLines leaves out the policy store where only HTTPS_PROXY names a proxy: gRPC finds the way
// then, and it cannot be cut.
func newLines(allowed []federation.FaultMeans, proxy *hostdial.Proxy) lines {
	means, err := sever.Choose(allowed)
	chosen := func() (federation.FaultMeans, error) { return means, err }
	all := lines{federation.PartAPIServer: sever.NewLine(chosen), federation.PartGossip: sever.NewLine(chosen)}
	if proxy != nil || os.Getenv("HTTPS_PROXY")+os.Getenv("https_proxy") == "" {
		all[federation.PartPolicyStore] = sever.NewLine(chosen)
	}
	return all
}

var errProxied = errors.New("HTTPS_PROXY is set, and connections to the policy store cannot be cut behind a proxy: unset it for the operator")

// means says how a fault of a part is made, or why it is not.
func (l lines) means(part federation.ControlPlane, kind federation.FaultKind) (federation.FaultMeans, error) {
	if l[part] == nil {
		return "", errProxied
	}
	return l[part].Means(kind)
}

// cutter cuts lines, and says so: whoever reads the log looks for a cause.
func (l lines) cutter(log *slog.Logger) func(federation.ControlPlane, federation.Fault, time.Duration) bool {
	return func(part federation.ControlPlane, f federation.Fault, lasts time.Duration) bool {
		line := l[part]
		if line == nil {
			log.Warn("a drill cannot cut this operator's connection, because it goes through a proxy", "part", part)
			return false
		}
		if stood := line.Cut(f, lasts); lasts > 0 {
			log.Warn("a drill is cutting this operator's connections", "part", part, "fault", f.Kind, "connections", stood, "for", lasts.String())
		} else {
			log.Info("a drill has stopped cutting this operator's connections", "part", part)
		}
		return true
	}
}

// dialStore is nil where the policy store's way is gRPC's.
func (l lines) dialStore(hosts *hostdial.Dialer, proxy *hostdial.Proxy) func(context.Context, string) (net.Conn, error) {
	line := l[federation.PartPolicyStore]
	if line == nil {
		return nil
	}
	return dialByName(hosts, proxy, line)
}

// administerStore is how the controllers reach the built-in store; nil without a proxy.
func (l lines) administerStore(hosts *hostdial.Dialer, proxy *hostdial.Proxy) hostdial.Connector {
	if proxy == nil {
		return nil
	}
	return dialFunc(l.dialStore(hosts, proxy))
}

// dialByName connects on a line, to any address of a host or through a proxy that takes it.
func dialByName(hosts *hostdial.Dialer, proxy *hostdial.Proxy, line *sever.Line) hostdial.Connect {
	connect := func(ctx context.Context, at string) (net.Conn, error) { return line.Dial(ctx, "tcp", at) }
	return func(ctx context.Context, address string) (net.Conn, error) {
		if proxy.Takes(address) {
			return hosts.Through(ctx, proxy, address, connect)
		}
		return hosts.Race(ctx, address, connect)
	}
}

// race tries all addresses of a host, unless a proxy takes it and resolves it.
func race(hosts *hostdial.Dialer, proxy *hostdial.Proxy) func(context.Context, string, hostdial.Connect) (net.Conn, error) {
	return func(ctx context.Context, address string, connect hostdial.Connect) (net.Conn, error) {
		if proxy.Takes(address) {
			return connect(ctx, address)
		}
		return hosts.Race(ctx, address, connect)
	}
}

// dialFunc is a function as the controllers take it.
type dialFunc hostdial.Connect

func (f dialFunc) Dial(ctx context.Context, address string) (net.Conn, error) { return f(ctx, address) }
