//go:build record

package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// recordedReads has every kind of declared read.
const recordedReads = `reads: [{service: shop.v1.Catalog}, {service: shop.v1.Cart, method: Get}, {path: /query}, {path: /search, prefix: true}]`

// recordedSession is a user's key, and the pod that the release has given it.
type recordedSession struct {
	// Service is the name of the service in the namespace shop.
	Service string
	// Cookie, PortCookie and LaxCookie are the Set-Cookie lines of the plain cookie, of the port's, and of its copy for requests
	// from other sites. Header is the value of the session's header.
	Cookie, PortCookie, LaxCookie, Header string `json:",omitempty"`
	// Instance is the instance ID of Cluster, and Pod the address of the pod.
	Cluster, Instance, Pod string
}

// keepSessions leaves declared reads and each kind of session, and saves in a directory where some users have been served.
func (s *scene) keepSessions(t *testing.T, dir string) {
	const evenly = "regionWeights: [{region: us-east, weight: 1}, {region: us-west, weight: 1}], "
	byCookie := s.exportWebIn(t, "shop", 22, evenly+"http: {session: {cookie: route}, "+recordedReads+"}, ")
	byHeader := s.exportWebIn(t, "shop", 23, evenly+"http: {session: {header: X-User}}, ")
	strict := s.exportWebIn(t, "shop", 28, evenly+"http: {session: {cookie: route, sameSite: Strict}}, ")
	text, err := json.MarshalIndent(slices.Concat(byCookie.sessions(t, ""), byHeader.sessions(t, "X-User"), strict.sessions(t, "")), "", " ")
	noError(t, err)
	noError(t, os.WriteFile(filepath.Join(dir, "sessions.json"), append(text, '\n'), 0o600))
}

// sessions calls as new users, until each exporter has served four. Without a header, each of them must get a cookie.
func (w *webService) sessions(t *testing.T, header string) (all []recordedSession) {
	homes := map[string]recordedSession{}
	for cluster, pod := range map[string]*webPod{"us-east": &w.east, "us-west": &w.west} {
		pod.set(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cluster", cluster) })
		instance := w.kubectl(t, cluster, "get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}")
		homes[cluster] = recordedSession{Service: w.name, Cluster: cluster, Instance: instance, Pod: netip.AddrPortFrom(pod.address, 8080).String()}
	}
	story.AwaitText(t, "50.0%", func() string { out, _ := w.ctl(t, recorded, "explain", "--verbose", w.id); return out })
	dialer, served, users := w.caller(t, recorded), map[string]int{}, 0
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialer.Dial(ctx) }}
	eventually(t, time.Minute, func() string {
		users++
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/", nil)
		noError(t, err)
		if header != "" {
			request.Header.Set(header, fmt.Sprint("user-", users))
		}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err.Error()
		}
		noError(t, response.Body.Close())
		one := homes[response.Header.Get("Cluster")]
		one.Header = request.Header.Get(header)
		for _, line := range response.Header.Values("Set-Cookie") {
			switch name, _, _ := strings.Cut(line, "="); {
			case name == "route":
				one.Cookie = line
			case strings.HasSuffix(name, "-lax"):
				one.LaxCookie = line
			default:
				one.PortCookie = line
			}
		}
		if one.Cluster != "" && one.Cookie+one.Header != "" && served[one.Cluster] < 4 {
			all = append(all, one)
			served[one.Cluster]++
		}
		if len(all) < 8 {
			return fmt.Sprintf("the sessions are %+v", all)
		}
		return ""
	})
	return all
}

// endHold leaves a hold that has ended with its policy's manual failback, and a port that a serving cluster has never served.
func (s *scene) endHold(t *testing.T) {
	const manual = eastFirst + "failback: {mode: Manual, after: 5s}, "
	holds := strings.Fields("get configmap causeway-holds --ignore-not-found -o jsonpath={.data.record} -n " + mesh.Namespace)
	held := s.exportWebIn(t, "shop", 24, manual)
	stop := held.call(t, recorded, 10, 0)
	held.east.set(answering(http.StatusInternalServerError))
	s.awaitOutput(t, recorded, `"policy":"shop/`+held.name, holds...)
	stop()
	held.east.set(inStock)
	held.setPolicy(t, eastFirst)
	s.awaitOutput(t, recorded, `"ended"`, holds...)

	grown := s.exportWebIn(t, "shop", 25, manual)
	s.awaitOutput(t, recorded, "shop/"+grown.name, holds...)
	s.kubectl(t, "us-east", "-n", "shop", "patch", "service", grown.name, "-p", `{"spec":{"ports":[{"name":"new","port":81}]}}`)
	s.awaitOutput(t, recorded, `"unserved"`, holds...)
}

// rollOutWarned leaves a rollout that has gone on with a warning.
func (s *scene) rollOutWarned(t *testing.T) {
	const waves = "rollout: {waves: [{regions: [eu-west]}, {regions: [us-east, us-west]}], bake: 24h, maxErrorRate: 50%}, "
	s.exportWebIn(t, "shop", 26, eastFirst).setPolicy(t, "regions: [us-west, us-east], "+waves)
	s.awaitOutput(t, recorded, "warning before the move", "get", "routingpolicy", "web-26", "-n", "shop", "-o", "jsonpath={.status.rollout}")
}

// listHolds leaves a policy whose status lists the holds of its namespace.
func (s *scene) listHolds(t *testing.T) {
	s.kubectl(t, recorded, "annotate", "routingpolicy", "web-21", "-n", "shop", "federation.causeway.dev/holds-request=recording")
	s.awaitOutput(t, recorded, "web-21", "get", "routingpolicy", "web-21", "-n", "shop", "-o", "jsonpath={.status.failback.holds.items}")
}
