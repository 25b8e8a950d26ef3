package picker

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
)

// releasedSession is what e2e/mesh/record_sessions_test.go has recorded of one user.
type releasedSession struct {
	// Service is empty in the recordings that have cookies only of web-22.
	Service                                              string
	Cookie, PortCookie, LaxCookie, Header, Instance, Pod string
	Cluster                                              federation.ClusterName
}

// Browsers keep cookies through an upgrade, and callers their headers.
func TestASessionOfAReleaseKeepsItsClusterAndItsPod(t *testing.T) {
	files, err := filepath.Glob("../../../e2e/internal/compat/testdata/*/sessions.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has recorded sessions: %v", err)
	}
	strict := 0
	for _, file := range files {
		var sessions []releasedSession
		text, err := os.ReadFile(file)
		if err != nil || json.Unmarshal(text, &sessions) != nil || len(sessions) == 0 {
			t.Fatalf("%s has no sessions: %v", file, err)
		}
		for _, s := range sessions {
			s.check(t, s.Cookie)
			if s.PortCookie != "" {
				s.check(t, s.PortCookie)
				s.check(t, s.Cookie, s.PortCookie)
			}
			if s.LaxCookie != "" {
				strict++
				s.check(t, s.LaxCookie) // a link from another site brings only this one
				s.check(t, s.Cookie, s.PortCookie, s.LaxCookie)
			}
		}
	}
	if strict == 0 {
		t.Error("no release has recorded the third cookie of a session with sameSite Strict")
	}
}

// check sends the cookies of some Set-Cookie lines.
func (s releasedSession) check(t *testing.T, lines ...string) {
	route := &table.Route{
		Port:  federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: cmp.Or(s.Service, "web-22")}, Port: 80},
		Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "us-east", Share: 500}}}, {Targets: []table.Target{{Cluster: "us-west", Share: 500}}}},
	}
	if route.AppProtocol, route.HTTP.Session.Cookie = "http", "route"; s.Header != "" {
		route.HTTP.Session = federation.HTTPSession{Header: "X-User"}
	}
	if s.LaxCookie != "" {
		route.HTTP.Session.SameSite = "Strict"
	}
	for i, line := range lines {
		lines[i], _, _ = strings.Cut(line, ";")
	}
	head, err := http1.ParseRequest("GET / HTTP/1.1\r\nHost: web\r\nCookie: " + strings.Join(lines, "; ") + "\r\nX-User: " + s.Header + "\r\n\r\n")
	if err != nil {
		t.Fatal(err)
	}
	got := affinity.Of(route, head, netip.Addr{})
	if user := rendezvous.OfSession(got.Key); (user.Weighted("us-east", 500) > user.Weighted("us-west", 500)) != (s.Cluster == "us-east") {
		t.Errorf("the key of %+v now prefers the other cluster", s)
	}
	if s.Cookie != "" && (got.New || got.Cluster(route) != s.Cluster || got.Pod(s.Cluster) != podID(s.Instance, s.Pod)) {
		t.Errorf("%+v is read as %+v", s, got)
	}
}
