package siege_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var catalog = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "catalog"}, Port: 80}

func protocols(h1, h2 bool) *http.Protocols {
	var p http.Protocols
	p.SetHTTP1(h1)
	p.SetUnencryptedHTTP2(h2)
	return &p
}

// site is an endpoint that takes every request.
func (s *siege) site() string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	server.Config.Protocols = protocols(true, true)
	server.Start()
	s.t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// browser keeps its connections.
func browser(h2 bool) *http.Client {
	return &http.Client{Transport: &http.Transport{Protocols: protocols(!h2, h2)}, Timeout: time.Minute}
}

// post makes a request that nobody may send twice.
func (s *siege) post(c *http.Client) error {
	res, err := c.Post("http://"+s.web, "text/plain", strings.NewReader("buy"))
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
	return errors.Join(err, res.Body.Close())
}

// postOnce is post on a connection of its own. CloseIdleConnections would leave one of a hundred open:
// those of HTTP/2 that have not yet forgotten their request.
func (s *siege) postOnce(h2 bool) error {
	c := browser(h2)
	conn, err := c.Transport.(*http.Transport).NewClientConn(s.t.Context(), "http", s.web)
	if err != nil {
		return err
	}
	c.Transport = conn
	return errors.Join(s.post(c), conn.Close())
}

// browse has a client of HTTP/1 and one of HTTP/2 make requests until stop is called; none may fail.
func (s *siege) browse() (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var both sync.WaitGroup
	for _, h2 := range []bool{false, true} {
		both.Go(func() {
			c := browser(h2)
			defer c.CloseIdleConnections()
			for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
				if err := s.post(c); err != nil {
					s.t.Errorf("a client that keeps its connection (HTTP/2: %t): %v", h2, err)
				}
			}
		})
	}
	return func() { cancel(); both.Wait() }
}
