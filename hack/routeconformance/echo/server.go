package main

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// serve returns when one of its two servers fails.
func serve() error {
	listener, err := net.Listen("tcp", ":7070") //nolint:gosec // a pod's port
	if err != nil {
		return err
	}
	web := http.Server{Addr: ":8080", Handler: http.HandlerFunc(echoHTTP), ReadHeaderTimeout: time.Minute}
	failed := make(chan error, 2)
	go func() { failed <- web.ListenAndServe() }()
	go func() { failed <- grpc.NewServer(grpc.UnknownServiceHandler(echoGRPC)).Serve(listener) }()
	return <-failed
}

func echoHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain")
	_, _ = w.Write([]byte(describe(r.Method, r.Host, r.RequestURI, r.Header))) //nolint:gosec // plain text; the client may have gone
}

// echoGRPC answers a unary call of any method.
func echoGRPC(_ any, stream grpc.ServerStream) error {
	if err := stream.RecvMsg(&wrapperspb.StringValue{}); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	header, _ := metadata.FromIncomingContext(stream.Context())
	authority := strings.Join(header[":authority"], ",")
	delete(header, ":authority")
	return stream.SendMsg(wrapperspb.String(describe(http.MethodPost, authority, method, header)))
}

func describe(method, host, target string, header map[string][]string) string {
	return fmt.Sprintf("Hostname=%s\nCluster=%s\nMethod=%s\nHost=%s\nURL=%s\n%s",
		os.Getenv("HOSTNAME"), os.Getenv("CLUSTER"), method, host, target, headerLines("RequestHeader", header))
}

func headerLines(key string, header map[string][]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			b.WriteString(key + "=" + name + ":" + value + "\n")
		}
	}
	return b.String()
}
