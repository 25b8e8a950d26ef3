// Package browser drives one page of a headless Chromium for the tests of the console and the manual.
//
// It owns starting the browser, waiting for what a page shows, and collecting what the page logs.
// Chromium resolves no names, so a page reaches only the addresses that a test gives it.
//
// A Page is for its test's goroutine.
package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

const (
	// Width is that of a new Page's viewport: a laptop's.
	Width = 1440
	// Height goes with Width.
	Height = 900
	// timeout bounds one action or wait, on a busy machine.
	timeout   = 45 * time.Second
	pollEvery = 50 * time.Millisecond
)

// Page is a browser's only tab.
type Page struct {
	ctx context.Context // chromedp keeps the tab in it

	mu     sync.Mutex
	logged []string
}

// New starts Chromium, which ends with the test.
func New(t *testing.T) *Page {
	t.Helper()
	return start(t)
}

func start(t *testing.T, further ...chromedp.ExecAllocatorOption) *Page {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: run `make chromium`", err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		chromedp.NoSandbox, // it does not start as root otherwise
		chromedp.StartTimeout(timeout), chromedp.Flag("hide-scrollbars", true), chromedp.Flag("disable-lcd-text", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	ctx, stopBrowser := chromedp.NewExecAllocator(context.Background(), append(options, further...)...)
	ctx, closeTab := chromedp.NewContext(ctx)
	p, messages := &Page{ctx: ctx}, chromedp.Console(ctx)
	var collecting sync.WaitGroup
	collecting.Go(func() {
		for message, err := range messages {
			if err != nil {
				return
			}
			p.mu.Lock()
			p.logged = append(p.logged, fmt.Sprintf("%s (%s:%d)", message, message.URL, message.Line+1))
			p.mu.Unlock()
		}
	})
	t.Cleanup(func() {
		closeTab()
		stopBrowser()
		collecting.Wait()
	})
	p.Resize(t, Width, Height)
	return p
}

func run[T any](t *testing.T, p *Page, action chromedp.Action[T]) T {
	t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		t.Fatalf("browser: %v; the page has logged %q", err, p.Logged())
	}
	return result
}

// Eval returns the value of a JavaScript expression, or what its promise resolves to.
func Eval[T any](t *testing.T, p *Page, expression string) T {
	t.Helper()
	return run(t, p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// Load loads a URL anew, even if only its fragment differs from the page's.
func (p *Page) Load(t *testing.T, url string) {
	t.Helper()
	run(t, p, chromedp.Steps(chromedp.Navigate("about:blank"), chromedp.Navigate(url)))
}

// Press types keys; chromedp/kb names the special ones.
func (p *Page) Press(t *testing.T, keys string) {
	t.Helper()
	run(t, p, chromedp.KeyEvent(keys))
}

// Click clicks the first element that a CSS selector finds, once there is one.
func (p *Page) Click(t *testing.T, selector string) {
	t.Helper()
	// By position: chromedp's node IDs do not survive a page that redraws itself.
	quoted, _ := json.Marshal(selector) // a string always has an encoding
	centre := Eval[[2]float64](t, p, fmt.Sprintf(`new Promise(function look(resolve) {
		const element = document.querySelector(%s);
		if (!element) return setTimeout(look, 20, resolve);
		element.scrollIntoView({block: 'nearest'});
		const box = element.getBoundingClientRect();
		resolve([box.x + box.width / 2, box.y + box.height / 2]);
	})`, quoted))
	run(t, p, chromedp.MouseClickXY(centre[0], centre[1]))
}

// Resize sets the viewport.
func (p *Page) Resize(t *testing.T, width, height int64) {
	t.Helper()
	run(t, p, chromedp.EmulateViewport(width, height))
}

// Prefer sets the system's colour scheme: "light" or "dark". It also stops animations, which cost a
// browser without a GPU much CPU time.
func (p *Page) Prefer(t *testing.T, scheme string) {
	t.Helper()
	run(t, p, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
		return err
	}))
}

// Text is the visible text of all elements that a CSS selector finds, with single spaces.
func (p *Page) Text(t *testing.T, selector string) string {
	t.Helper()
	quoted, _ := json.Marshal(selector) // a string always has an encoding
	return Eval[string](t, p, fmt.Sprintf(`[...document.querySelectorAll(%s)].map((e) => e.innerText).join(' ').replace(/\s+/g, ' ')`, quoted))
}

// Shows waits until the Text of selector matches a regular expression. If it never does, the test
// has failed but goes on.
func (p *Page) Shows(t *testing.T, selector, pattern string) {
	t.Helper()
	want, deadline := regexp.MustCompile(pattern), time.Now().Add(timeout)
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	for text := p.Text(t, selector); !want.MatchString(text); text = p.Text(t, selector) {
		if now := <-ticker.C; now.After(deadline) {
			t.Errorf("%s shows %q, want %q; the page has %.500q and has logged %q", selector, text, pattern, p.Text(t, "body"), p.Logged())
			return
		}
	}
}

// Logged returns all that pages have written to the browser's console: errors, failed requests and
// violations of the content security policy among it.
func (p *Page) Logged() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.logged)
}

// Screenshot writes the whole page to a PNG file, and makes its directory.
func (p *Page) Screenshot(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, run(t, p, chromedp.FullScreenshot(100)), 0o600); err != nil {
		t.Fatal(err)
	}
}
