//go:build bench

package failoverbench

import (
	"net/http"
	"time"

	"golang.org/x/time/rate"
)

const (
	// incidentLasts is the time from an incident's onset to its cure.
	incidentLasts = time.Minute
	// recipe gives Causeway the retries that haproxy has. docs/guide/brownouts.md has it for users.
	recipe = errorObjective + ", http: {retries: {attempts: 3, codes: [500, 502, 503, 504]}}"
)

// incidents are the same for both systems: without a health check, with one, and with one that passes while calls fail.
func incidents() (all []workload) {
	for _, check := range []string{"unchecked", "checked", "blind"} {
		for _, w := range []workload{
			{name: "hang", illness: hangs},
			{name: "errors", illness: fails(1, http.StatusInternalServerError)},
			{name: "fifth", illness: fails(0.2, http.StatusInternalServerError)},
			{name: "smaller", illness: returnsSmaller},
			{name: "standby-too", illness: standbyIsMended, everywhere: true},
			{name: "starting", illness: restarts(0), tcp: true, pool: 12},
			{name: "cold", illness: restarts(5), tcp: true, pool: 40},
		} {
			w.name, w.verdict, w.policy, w.call = "incident-"+w.name+"-"+check, failsFew, recipe, oneIn(2, call{method: http.MethodPost})
			w.checked, w.blind = check != "unchecked", check == "blind"
			all = append(all, w)
		}
	}
	return all
}

// admits lets a region have that many events a second.
func (d *deployment) admits(perSecond int) bool {
	d.limit.CompareAndSwap(nil, rate.NewLimiter(rate.Limit(perSecond), perSecond))
	return d.limit.Load().Allow()
}

// returnsSmaller fails all for 12 s, and then all but 13 calls a second.
func returnsSmaller(p *pod, w http.ResponseWriter, r *http.Request) bool {
	return time.Since(p.onset) > 12*time.Second && (r.URL.Path == healthPath || p.admits(13)) || fails(1, http.StatusInternalServerError)(p, w, r)
}

// standbyIsMended fails all everywhere for 10 s, and then only in the preferred cluster.
func standbyIsMended(p *pod, w http.ResponseWriter, r *http.Request) bool {
	return time.Since(p.onset) > 10*time.Second && p.cluster != p.preferred() || fails(1, http.StatusInternalServerError)(p, w, r)
}

// restarts resets connections for 5 s. Then it takes some new ones a second, and turns the others away with an answer.
func restarts(logins int) illness {
	return func(p *pod, w http.ResponseWriter, r *http.Request) bool {
		if time.Since(p.onset) < 5*time.Second {
			return resets(p, w, r)
		}
		if _, known := p.loggedIn.Load(r.RemoteAddr); known || logins > 0 && (r.URL.Path == healthPath || p.admits(logins)) {
			p.loggedIn.Store(r.RemoteAddr, true)
			return true
		}
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusServiceUnavailable)
		return false
	}
}
