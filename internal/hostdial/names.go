package hostdial

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// refreshAfter is the age at which an answer is renewed, and retryAfter the least time between two
	// lookups of a name that has no answer or whose addresses fail.
	refreshAfter, retryAfter = 30 * time.Second, time.Second
	lookupTimeout            = 5 * time.Second
	// forgetAfter is how long a name stays that is neither dialled nor kept.
	forgetAfter = time.Hour
	// keepEvery is how often Keep looks for new names and old answers.
	keepEvery = 5 * time.Second
	// maxAddresses bounds the addresses of one name; further ones are ignored.
	maxAddresses = 16
)

// Dialer remembers the addresses of names. The zero value is ready for use, and must not be copied.
type Dialer struct {
	// Lookup returns the addresses of a name; nil is the system's resolver.
	Lookup func(ctx context.Context, name string) ([]netip.Addr, error)

	mu    sync.Mutex
	names map[string]*name
}

// name is what is known of one host. Dialer.mu guards all fields but host.
type name struct {
	host      string
	addresses []netip.Addr // replaced as a whole
	fixed     bool         // it is no name, and never looked up
	absolute  bool         // it has resolved without the search list
	err       error        // of the latest lookup
	asked     time.Time    // when the latest lookup ended
	used      time.Time
	// pending is closed by the lookup under way when it ends; nil is that there is none.
	pending chan struct{}
	failed  map[netip.AddrPort]time.Time // when an address last failed or lost a race
	took    time.Duration                // the latest successful attempt
}

// Keep renews the answers for the "host:port" addresses that wanted returns, until ctx ends. An address
// that is first dialled during a DNS outage is then known already.
func (d *Dialer) Keep(ctx context.Context, wanted func() []string) {
	ticker := time.NewTicker(keepEvery)
	defer ticker.Stop()
	for {
		for _, address := range wanted() {
			if host, _, named := split(address); named {
				d.refresh(d.find(host), refreshAfter)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// find returns the record of a host, and makes it if need be.
func (d *Dialer) find(host string) *name {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[host]
	if n == nil {
		if d.names == nil {
			d.names = map[string]*name{}
		}
		maps.DeleteFunc(d.names, func(_ string, n *name) bool { return time.Since(n.used) > forgetAfter })
		n = &name{host: host, failed: map[netip.AddrPort]time.Time{}}
		d.names[host] = n
	}
	n.used = time.Now()
	return n
}

// refresh starts a lookup unless one is under way or has ended within maxAge. The channel is closed when
// the lookup under way ends; nil is that there is none.
func (d *Dialer) refresh(n *name, maxAge time.Duration) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(n.addresses) == 0 {
		maxAge = retryAfter
	}
	if n.pending == nil && !n.fixed && time.Since(n.asked) >= maxAge {
		n.pending = make(chan struct{})
		go d.resolve(n, !n.absolute)
	}
	return n.pending
}

// resolve outlives the dial that has caused it, so that a resolver slower than a dial's timeout still
// serves the next dial.
func (d *Dialer) resolve(n *name, maySearch bool) {
	query := n.host
	if strings.Contains(query, ".") && !strings.HasSuffix(query, ".svc") { // others mean nothing without the search list
		query = strings.TrimSuffix(query, ".") + "."
	}
	addresses, err := d.lookup(query)
	absolute := err == nil
	if err != nil && maySearch && query != n.host {
		addresses, err = d.lookup(n.host)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		n.addresses, n.absolute = addresses, absolute
	}
	close(n.pending)
	n.err, n.asked, n.pending = err, time.Now(), nil
}

func (d *Dialer) lookup(query string) (addresses []netip.Addr, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	switch {
	case strings.HasSuffix(strings.TrimSuffix(query, "."), ".invalid"): // RFC 6761, section 6.4
		err = errors.New("names under .invalid have no address")
	case d.Lookup != nil:
		addresses, err = d.Lookup(ctx, query)
	default:
		addresses, err = net.DefaultResolver.LookupNetIP(ctx, "ip", query)
	}
	if err == nil && len(addresses) == 0 {
		err = errors.New("the answer has no address")
	}
	if err != nil {
		return nil, fmt.Errorf("resolving %s: %w", query, err)
	}
	addresses = slices.Clone(addresses[:min(len(addresses), maxAddresses)])
	for i := range addresses {
		addresses[i] = addresses[i].Unmap()
	}
	return addresses, nil
}
