package mesh_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// keepsSessions has users with cookies call two regions of equal weight, one of which is drained and comes back.
func (s *scene) keepsSessions(t *testing.T) {
	w := s.exportWeb(t, "regionWeights: [{region: us-east, weight: 1}, {region: us-west, weight: 1}], http: {session: {cookie: route}, reads: [{path: /search}]}, ")
	for name, pod := range map[string]*webPod{"us-east": &w.east, "us-west": &w.west} {
		pod.set(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cluster", name) })
	}
	w.author().Await(t, "explain --verbose "+w.id, "Sessions by the cookie route", "as GETs are: POST /search", "50.0%")
	dialer := w.caller(t, "eu-west")
	users := newUsers(t, dialer)
	// Each gateway follows its table by itself, so the users are settled once several rounds agree.
	settle := func(what string, ok func(at string) bool) (at string) {
		rounds := 0
		eventually(t, 90*time.Second, func() string {
			was := at
			if at, rounds = users.visit(t), rounds+1; at != was || !ok(at) || strings.Contains(at, "failed") {
				rounds = 0
			}
			if rounds < 3 {
				return fmt.Sprintf("%s, the users are at %s", what, at)
			}
			return ""
		})
		return at
	}
	first := settle("at first", func(at string) bool { return strings.Contains(at, "us-east") && strings.Contains(at, "us-west") })
	w.author().Run(t, "drain service "+w.id+" --cluster us-east")
	settle("during the drain", func(at string) bool { return !strings.Contains(at, "us-east") })
	w.author().Run(t, "undrain service "+w.id+" --cluster us-east")
	settle("after the drain, coming from "+first, func(at string) bool { return at == first })

	// With us-east as the first choice, all of them go back.
	w.setPolicy(t, eastFirst+"http: {session: {cookie: route}}, ")
	settle("with us-east first", func(at string) bool { return !strings.Contains(at, "us-west") })
}

// webUsers each keep their cookies, and make a new connection for each call.
type webUsers []*http.Client

func newUsers(t *testing.T, dialer *mesh.Client) (users webUsers) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialer.Dial(ctx) }}
	for range 20 {
		jar, err := cookiejar.New(nil)
		noError(t, err)
		users = append(users, &http.Client{Jar: jar, Timeout: 10 * time.Second, Transport: transport})
	}
	return users
}

// visit lists the cluster that answers each user.
func (users webUsers) visit(t *testing.T) string {
	at := make([]string, len(users))
	var all sync.WaitGroup
	for i, user := range users {
		all.Go(func() {
			at[i] = "failed"
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/", nil)
			if response, err := user.Do(request); err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK {
				at[i] = response.Header.Get("Cluster")
			}
		})
	}
	all.Wait()
	return strings.Join(at, " ")
}
