package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

const checkEvery, checkTimeout = 500 * time.Millisecond, time.Second

// balancer is a TCP load balancer with the habits of a cloud's: targets see its address instead of the
// client's, it checks them by opening and closing a connection, it trusts a new one only after a while, and it
// ends idle connections.
type balancer struct {
	trustAfter, idle time.Duration
	proxyProtocol    bool
}

// balance forwards each LISTEN=TARGET of its arguments until ctx ends.
func balance(ctx context.Context, args []string) error {
	var b balancer
	flags := flag.NewFlagSet("balance", flag.ContinueOnError)
	flags.DurationVar(&b.trustAfter, "trust-after", 20*time.Second, "how long a target must pass health checks before it gets connections")
	flags.DurationVar(&b.idle, "idle", 30*time.Second, "after how long without a byte a connection is closed")
	flags.BoolVar(&b.proxyProtocol, "proxy-protocol", false, "send a PROXY protocol header")
	if err := flags.Parse(args); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, pair := range flags.Args() {
		listen, target, _ := strings.Cut(pair, "=")
		var trusted atomic.Bool
		group.Go(func() error { b.check(ctx, target, &trusted); return nil })
		group.Go(func() error { return b.serve(ctx, listen, target, &trusted) })
	}
	return group.Wait()
}

func (b balancer) check(ctx context.Context, target string, trusted *atomic.Bool) {
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	for failed := time.Now(); ctx.Err() == nil; <-ticker.C {
		if c, err := (&net.Dialer{Timeout: checkTimeout}).DialContext(ctx, "tcp", target); err != nil {
			failed = time.Now()
		} else {
			_ = c.Close()
		}
		if is := time.Since(failed) >= b.trustAfter; trusted.Swap(is) != is {
			fmt.Println(time.Now().Format(time.StampMilli), target, "trusted:", is)
		}
	}
}

func (b balancer) serve(ctx context.Context, listen, target string, trusted *atomic.Bool) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", listen)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		client, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		} else if err != nil {
			return err
		}
		go func() {
			defer func() { _ = client.Close() }()
			if trusted.Load() {
				b.forward(ctx, client.(*net.TCPConn), target)
			}
		}()
	}
}

func (b balancer) forward(ctx context.Context, client *net.TCPConn, target string) {
	conn, err := (&net.Dialer{Timeout: checkTimeout}).DialContext(ctx, "tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	if b.proxyProtocol {
		_, _ = conn.Write(socket.ProxyHeader(client.RemoteAddr().(*net.TCPAddr).AddrPort(), client.LocalAddr())) // the copy notices a failure
	}
	var both errgroup.Group
	both.Go(func() error { return b.copy(conn.(*net.TCPConn), client) })
	both.Go(func() error { return b.copy(client, conn.(*net.TCPConn)) })
	if errors.Is(both.Wait(), os.ErrDeadlineExceeded) {
		fmt.Println(time.Now().Format(time.StampMilli), target, "idle timeout")
	}
}

// copy ends when src does. Bytes in either direction put off the idle timeout of both.
func (b balancer) copy(dst, src *net.TCPConn) error {
	defer func() { _ = dst.CloseWrite() }()
	buf := make([]byte, 16<<10)
	for {
		until := time.Now().Add(b.idle)
		_, _ = src.SetDeadline(until), dst.SetDeadline(until)
		n, err := src.Read(buf)
		if err != nil {
			return err
		}
		if _, err := dst.Write(buf[:n]); err != nil {
			return err
		}
	}
}
