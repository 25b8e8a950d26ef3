package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
)

// mirror answers each request without a body with its head, the lines joined by " | ", until ctx ends.
// It does without net/http, which respells header names and refuses some targets.
func mirror(ctx context.Context, address string) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		go mirrorHeads(conn)
	}
}

func mirrorHeads(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var head []string
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if lines.Text() != "" {
			head = append(head, lines.Text())
			continue
		}
		body := strings.Join(head, " | ")
		if _, err := fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body); err != nil {
			return
		}
		head = nil
	}
}
