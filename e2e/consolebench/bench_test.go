//go:build bench

package consolebench

import (
	"context"
	"flag"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/adminapi/console"
)

var (
	regions  = flag.Int("regions", len(regionNames), "regions of the federation, 3 to 25")
	clusters = flag.Int("clusters", 250, "clusters of the federation")
	services = flag.Int("services", 1000, "imported services")
	loads    = flag.Int("loads", 9, "how often the overview is loaded")
	out      = flag.String("out", "../../out/bench", "directory for screenshots")
	serve    = flag.Duration("serve", 0, "for how long TestServe keeps the console up")
)

const (
	drawLimit     = time.Second
	failoverLimit = 2 * time.Second
)

// start serves the console of a new fleet, and returns its URL.
func start(t *testing.T) (*fleet, string) {
	f := newFleet(regionNames[:*regions], *clusters, *services, "api")
	return f, serveFleet(t, f)
}

func serveFleet(t *testing.T, f *fleet) (url string) {
	name := func() string { return "prod" }
	api := adminapi.NewServer(adminapi.Deps{Engine: f, Replica: "causeway-operator-0", Federation: name})
	c := console.New(console.Deps{View: f.View, API: api, Replica: "causeway-operator-0", Federation: name})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, run := range []func(context.Context) error{f.run, api.Run, c.Run} {
		running.Go(func() { _ = run(t.Context()) }) // each ends with its context, and without an error
	}
	server := httptest.NewServer(c.Handler())
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// run does rounds at the engine's pace.
func (f *fleet) run(ctx context.Context) error {
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			f.round()
		}
	}
}

// drawn resolves to the milliseconds from the start of the navigation until the frame with the map is painted.
const drawn = `new Promise((resolve) => {
	const look = () => document.querySelector('.map .region') ? requestAnimationFrame(() => setTimeout(() => resolve(performance.now()))) : setTimeout(look, 5);
	look();
})`

// illegible resolves to the regions whose card overlaps another, leaves the map, or cuts off its name.
const illegible = `(() => {
	const map = document.querySelector('.map').getBoundingClientRect(), cards = [...document.querySelectorAll('.map .region')];
	const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
	return cards.filter((card) => {
		const box = card.getBoundingClientRect(), name = card.querySelector('b');
		return name.scrollWidth > name.clientWidth || box.left < map.left || box.right > map.right || box.top < map.top || box.bottom > map.bottom ||
			cards.some((other) => other !== card && overlap(box, other.getBoundingClientRect()));
	}).map((card) => card.dataset.region);
})()`

func TestBenchOverview(t *testing.T) {
	f, url := start(t)
	page := browser.New(t)
	var times []float64
	for range *loads {
		page.Load(t, url)
		times = append(times, browser.Eval[float64](t, page, drawn))
	}
	slices.Sort(times)
	median := times[len(times)/2]
	fmt.Printf("overview_drawn_ms %.0f ms\noverview_drawn_max_ms %.0f ms\n", median, slices.Max(times))
	if median > float64(drawLimit.Milliseconds()) {
		t.Errorf("the overview is drawn in %.0f ms, want at most %s", median, drawLimit)
	}

	lost, slow := regionNames[1], regionNames[2]
	began := time.Now()
	f.set(lost, slow)
	page.Shows(t, `[data-topic=Traffic]`, "moved to .* From "+string(lost))
	took := time.Since(began)
	fmt.Printf("verdict_to_page_ms %d ms\n", took.Milliseconds())
	if took > failoverLimit {
		t.Errorf("the failover shows after %s, want at most %s", took, failoverLimit)
	}
	page.Shows(t, `[data-topic=Latency]`, string(slow)+" is slow")
	if cards := browser.Eval[[]string](t, page, illegible); len(cards) > 0 {
		t.Errorf("illegible on the map: %v", cards)
	}

	for _, view := range []struct{ name, link, selector, shows string }{
		{"overview", "", ".map", string(lost)},
		{"latency", "latency", ".history", "Slow.*p50.*Down"},
		{"services", "services", ".rows", "Moved"},
		{"service", "services/payments/api-001", ".targets", "Serving"},
		{"timeline", "timeline", ".events", "Traffic moved from " + string(lost)},
		{"whatif", "whatif/" + string(slow), "h1", "is lost, "},
	} {
		page.Load(t, url+"#/"+view.link)
		page.Shows(t, view.selector, view.shows)
		fmt.Printf("%s_loaded_ms %.0f ms\n", view.name, browser.Eval[float64](t, page, "performance.now()"))
		page.Screenshot(t, filepath.Join(*out, "console-"+view.name+".png"))
	}
	if logged := page.Logged(); len(logged) > 0 {
		t.Errorf("the page has logged %q", logged)
	}
}

// TestBenchPhone opens every view at the width of a phone, with 12 regions, 200 services and long names.
func TestBenchPhone(t *testing.T) {
	var names []federation.Region
	for _, name := range regionNames[:12] {
		names = append(names, name+"-production-restricted-workloads")
	}
	const stem = "customer-notification-preferences-and-delivery-gateway"
	f := newFleet(names, 24, 200, stem)
	url, page := serveFleet(t, f), browser.New(t)
	page.Prefer(t, "light")
	page.Resize(t, browser.PhoneWidth, browser.Height)
	page.Load(t, url)
	page.Shows(t, ".map", string(names[11]))
	f.set(names[1], names[2])
	for _, view := range []struct{ name, link, selector, shows string }{
		{"overview", "", "[data-topic=Traffic]", "moved to"},
		{"regions", "regions", ".clusters", "Down"},
		{"region", "regions/" + string(names[1]), ".clusters", "Down"},
		{"latency", "latency", ".origin", "Down"},
		{"services", "services", ".rows", "Moved"},
		{"service", "services/payments/" + stem + "-001", ".targets", "Serving"},
		{"timeline", "timeline", ".events", "Traffic moved"},
		{"drills", "drills", "main", "No drill has run yet"},
		{"whatif", "whatif/" + string(names[2]), ".readiness", "Fails over"},
		{"map", "map", ".graph", "payments"},
		{"map-namespace", "map?namespace=shop", ".graph", "customer"},
	} {
		page.Load(t, url+"#/"+view.link)
		page.Shows(t, view.selector, view.shows)
		if texts := page.CutOff(t); len(texts) > 0 {
			t.Errorf("%s cuts off %q", view.name, texts)
		}
		// The longest lists are too tall for one picture.
		browser.Eval[bool](t, page, `Boolean(document.body.style.cssText = 'max-height: 2400px; display: block; overflow: hidden; contain: paint')`)
		page.Screenshot(t, filepath.Join(*out, "phone-"+view.name+".png"))
	}
	if logged := page.Logged(); len(logged) > 0 {
		t.Errorf("the page has logged %q", logged)
	}
}

// TestServe keeps the console up, with one region lost and one slow.
func TestServe(t *testing.T) {
	if *serve == 0 {
		t.Skip("needs -serve")
	}
	f, url := start(t)
	fmt.Println(url)
	defer time.AfterFunc(*serve/10, func() { f.set(regionNames[1], regionNames[2]) }).Stop()
	<-time.After(*serve)
}
