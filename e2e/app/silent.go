package main

import (
	"context"
	"io"
	"net"
)

// silent accepts connections on port 8443 and never answers, like a webhook that hangs.
func silent(ctx context.Context) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", ":8443")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}()
	}
}
