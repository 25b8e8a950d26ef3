package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"time"
)

// serveHostname answers as the command of that name in Kubernetes' image agnhost, which the manual uses and a lab cannot pull.
func serveHostname(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("serve-hostname", flag.ContinueOnError)
	port := flags.String("port", "9376", "to listen on")
	if err := flags.Parse(args); err != nil {
		return err
	}
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	server := &http.Server{
		Addr: ":" + *port, ReadHeaderTimeout: 10 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }),
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
