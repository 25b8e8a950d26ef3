package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const requestTimeout = 5 * time.Second

type request struct {
	url          *url.URL
	method, host string
	header       http.Header
}

// runClient sends its requests on one connection. Any status is a success, and no redirect is followed.
func runClient(args []string, out io.Writer) (err error) {
	if len(args) == 0 {
		return errors.New("usage: client URL [--method=M] [-H name:value]... [--count=N]")
	}
	r := request{header: http.Header{}}
	if r.url, err = url.Parse(args[0]); err != nil {
		return err
	}
	flags := flag.NewFlagSet("client", flag.ContinueOnError)
	flags.StringVar(&r.method, "method", http.MethodGet, "the HTTP method")
	flags.Func("H", "a header, as name:value", r.addHeader)
	count := flags.Int("count", 1, "how many requests to send")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	send := r.sendHTTP
	if r.url.Scheme == "grpc" {
		conn, err := grpc.NewClient("passthrough:///"+r.url.Host,
			grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithAuthority(cmp.Or(r.host, r.url.Host)))
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		send = func(ctx context.Context) (string, error) { return r.sendGRPC(ctx, conn), nil }
	}
	for range *count {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		response, err := send(ctx)
		cancel()
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintln(out, response); err != nil {
			return err
		}
	}
	return nil
}

func (r *request) addHeader(line string) error {
	name, value, ok := strings.Cut(line, ":")
	switch {
	case !ok:
		return errors.New("want name:value")
	case strings.EqualFold(name, "Host"):
		r.host = value
	default:
		r.header[name] = append(r.header[name], value) // the tests vary the letter case
	}
	return nil
}

func (r *request) sendHTTP(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, r.url.String(), nil)
	if err != nil {
		return "", err
	}
	req.Header, req.Host = r.header, r.host
	response, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		body = fmt.Appendf(nil, "Body=%q\n", body)
	}
	return fmt.Sprintf("StatusCode=%d\n%s%s", response.StatusCode, headerLines("ResponseHeader", response.Header), body), err
}

// sendGRPC reports OK as 200, as the tests expect, and any other status by its gRPC code.
func (r *request) sendGRPC(ctx context.Context, conn *grpc.ClientConn) string {
	sent := metadata.MD{}
	for name, values := range r.header {
		sent.Append(name, values...)
	}
	var (
		reply  wrapperspb.StringValue
		header metadata.MD
	)
	err := conn.Invoke(metadata.NewOutgoingContext(ctx, sent), cmp.Or(r.url.Path, "/echo.Echo/Echo"), wrapperspb.String(""), &reply, grpc.Header(&header))
	if err != nil {
		return fmt.Sprintf("StatusCode=%d\nBody=%q\n", status.Code(err), err)
	}
	return "StatusCode=200\n" + headerLines("ResponseHeader", header) + reply.GetValue()
}
