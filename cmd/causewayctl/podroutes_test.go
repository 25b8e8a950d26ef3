package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// scriptedRoute answers after a delay, with err or else with status and a body of its name and the request's.
type scriptedRoute struct {
	name   string
	after  time.Duration
	status int
	err    error
}

func (s scriptedRoute) RoundTrip(request *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(request.Body)
	select {
	case <-request.Context().Done():
		return nil, request.Context().Err()
	case <-time.After(s.after):
	}
	if s.err != nil {
		return nil, s.err
	}
	return &http.Response{StatusCode: s.status, Body: io.NopCloser(strings.NewReader(s.name + " " + request.URL.Path + " " + string(body)))}, nil
}

func askRoute(t *testing.T, route podRoute) (string, time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1/proxy/v1/plan", strings.NewReader("drain"))
	began := time.Now()
	response, err := route.RoundTrip(request)
	if err != nil {
		return err.Error(), time.Since(began)
	}
	defer func() { _ = response.Body.Close() }()
	text, _ := io.ReadAll(response.Body)
	return string(text), time.Since(began)
}

func TestAPodIsReachedByWhicheverRouteWorks(t *testing.T) {
	t.Parallel()
	const byProxy, byForward, slow = "proxy /proxy/v1/plan drain", "forward /v1/plan drain", 3 * time.Second
	var (
		works     = scriptedRoute{status: http.StatusOK}
		late      = scriptedRoute{status: http.StatusOK, after: slow}
		hangs     = scriptedRoute{after: time.Hour}
		busy      = scriptedRoute{status: http.StatusTooManyRequests}
		forbidden = scriptedRoute{err: apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "op-1", errors.New("by RBAC"))}
		noRoute   = scriptedRoute{err: apierrors.NewServiceUnavailable("no route to host")}
	)
	for name, c := range map[string]struct {
		proxy, forward scriptedRoute
		want           string
		takes          time.Duration
	}{
		"both work":                         {works, works, byProxy, 0},
		"a firewall drops":                  {hangs, works, byForward, proxyHeadStart},
		"an overlay has no route":           {noRoute, works, byForward, 0},
		"loopback only":                     {scriptedRoute{status: http.StatusForbidden}, works, byForward, 0},
		"only pods/portforward is allowed":  {forbidden, works, byForward, 0},
		"only pods/proxy is allowed":        {late, forbidden, byProxy, slow},
		"the kubelet is not reached":        {late, hangs, byProxy, slow},
		"a slow plan refuses its copy":      {late, busy, byProxy, slow},
		"the copy overtakes a plan":         {scriptedRoute{status: http.StatusTooManyRequests, after: time.Second}, late, byForward, proxyHeadStart + slow},
		"the pod's refusal passes":          {hangs, scriptedRoute{status: http.StatusBadRequest}, byForward, proxyHeadStart},
		"another user plans":                {forbidden, busy, byForward, 0},
		"a firewall, and only pods/proxy":   {hangs, forbidden, "admit the API server to the pod's TCP port 8080", 10 * time.Second},
		"neither works, and both are named": {noRoute, forbidden, `no route to host; pods "op-1" is forbidden`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c.proxy.name, c.forward.name = "proxy", "forward"
				got, took := askRoute(t, podRoute{proxy: c.proxy, prefix: "/proxy", forward: c.forward, port: "8080", unreached: new(atomic.Bool)})
				if !strings.Contains(got, c.want) || took != c.takes {
					t.Errorf("got %q after %s, want %q after %s", got, took, c.want, c.takes)
				}
			})
		})
	}
}

func TestOnlyTheFirstRequestWaitsForAProxyThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		route := podRoute{proxy: scriptedRoute{after: time.Hour}, forward: scriptedRoute{name: "forward", status: http.StatusOK}, unreached: new(atomic.Bool)}
		for _, want := range []time.Duration{proxyHeadStart, 0} {
			if got, took := askRoute(t, route); !strings.HasPrefix(got, "forward") || took != want {
				t.Errorf("got %q after %s, want the port-forward's answer after %s", got, took, want)
			}
		}
	})
}
