package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"sync"
	"sync/atomic"
)

// asUsers returns a function that sends each request as the next of so many users, or without cookies if there are none.
func asUsers(transport http.RoundTripper, users int) func(*http.Request) (string, error) {
	if users == 0 {
		return func(r *http.Request) (string, error) { return send(&http.Client{Transport: transport}, r) }
	}
	jars, first := make([]http.CookieJar, users), make([]sync.Once, users)
	for i := range jars {
		jars[i], _ = cookiejar.New(nil) // it never fails
	}
	var turn atomic.Int64
	return func(r *http.Request) (string, error) {
		user := int(turn.Add(1)) % users
		client := &http.Client{Transport: transport, Jar: jars[user]}
		first[user].Do(func() { _, _ = send(client, r.Clone(r.Context())) }) // two first requests at once would begin two sessions
		answer, err := send(client, r)
		return fmt.Sprintf("%s#%d", answer, user), err
	}
}

// dialOneAddress dials any one of a host's addresses. Go's dialer would go on to the next one.
func dialOneAddress(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	all, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(all[rand.IntN(len(all))], port))
}
