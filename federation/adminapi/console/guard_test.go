package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOnlyDirectHostsAreServed(t *testing.T) {
	handler := newRig().Handler()
	for host, want := range map[string]int{
		"127.0.0.1:8082": 200, "127.0.0.1": 200, "localhost:41234": 200, "[::1]:8082": 200, "10.1.2.1:8082": 200,
		"console.example:8082": 421, "localhost.example": 421, "127.0.0.1.example:8082": 421, "": 421,
	} {
		for _, path := range []string{"/", "/api/timeline", "/v1/version"} {
			request, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
			request.Host = host
			handler.ServeHTTP(w, request)
			if w.Code != want || !strings.HasPrefix(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
				t.Errorf("%s%s: status %d, want %d; headers %v", host, path, w.Code, want, w.Header())
			}
		}
	}
}

func TestAnotherSiteCannotStartASimulation(t *testing.T) {
	request, w := httptest.NewRequest(http.MethodPost, "http://localhost/v1/simulate", strings.NewReader("{}")), httptest.NewRecorder()
	request.Header.Set("Sec-Fetch-Site", "cross-site")
	newRig().Handler().ServeHTTP(w, request)
	if w.Code != http.StatusForbidden {
		t.Errorf("status %d", w.Code)
	}
}
