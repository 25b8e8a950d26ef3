package faults

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// telling are the metrics that say why a gateway sends its clients where it does.
var telling = regexp.MustCompile(`^causeway_(egress_attempts_total|gateway_target_standing_state|gateway_target_held_total)`)

// account is what one cluster's gateways said of their targets during a scenario, by change.
type account struct {
	mu    sync.Mutex
	lines []string
}

// follow asks the gateways until ctx ends.
func (a *account) follow(ctx context.Context, site *testbed.Site, fault time.Time, gateways func() []*testbed.Pod) {
	last := map[string]string{}
	for ctx.Err() == nil {
		for _, g := range gateways() {
			now := time.Now()
			said, err := accountOf(ctx, g, site)
			if err != nil {
				continue // it is among those that are struck
			}
			maps.DeleteFunc(last, func(key, _ string) bool {
				name, own := strings.CutPrefix(key, g.Spec.Name+" ")
				return own && said[name] == ""
			})
			for _, name := range slices.Sorted(maps.Keys(said)) {
				if key := g.Spec.Name + " " + name; last[key] != said[name] {
					last[key] = said[name]
					a.mu.Lock()
					a.lines = append(a.lines, fmt.Sprintf("%d ms %s %s", now.Sub(fault).Milliseconds(), key, said[name]))
					a.mu.Unlock()
				}
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// write is for keep.
func (a *account) write(f *os.File) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, err := io.WriteString(f, strings.Join(a.lines, "\n")+"\n")
	return err
}

// accountOf are a gateway's telling metrics, value by name and labels, and the share of new
// connections that its table gives to each cluster.
func accountOf(ctx context.Context, pod *testbed.Pod, site *testbed.Site) (map[string]string, error) {
	var table struct {
		Routes []table.Route
	}
	if err := get(ctx, pod, site, "/config", &table); err != nil {
		return nil, err
	}
	out := map[string]string{}
	for _, r := range table.Routes {
		for _, tier := range r.Tiers {
			for _, t := range tier.Targets {
				out["table "+string(t.Cluster)] = fmt.Sprintf("share %d, last resort %t", t.Share, t.LastResort)
			}
		}
	}
	return out, ask(ctx, pod, site, "/metrics", func(body io.Reader) error {
		lines := bufio.NewScanner(body)
		for lines.Scan() {
			if name, value, ok := strings.Cut(lines.Text(), "} "); ok && telling.MatchString(name) {
				out[name+"}"] = value
			}
		}
		return lines.Err()
	})
}
