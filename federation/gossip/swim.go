package gossip

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/causeway-mesh/causeway/federation"
)

// packetBytes is the size up to which memberlist fills a packet. Streams carry
// them, so no MTU limits it.
const packetBytes = 16 << 10

// rejoinTicks is after how many times RedialMax an outbound-only member joins its next peer again.
const rejoinTicks = 5

// swim runs memberlist over the links, and keeps every peer joined. Memberlist holds the state.
type swim struct {
	*env
	links       *linkSet
	members     *membership
	dialer      *dialer
	inbox       *inbox
	delegate    *delegate
	coordinates *coordinates // has its own lock
	// joins: links send, keepJoined receives. A full buffer drops; keepJoined's ticker makes up for it.
	joins chan federation.ClusterName
}

// create starts memberlist. Its streams end with ctx.
func (s *swim) create(ctx context.Context) (*memberlist.Memberlist, error) {
	d := s.delegate
	c := memberlist.DefaultWANConfig()
	c.Name = string(s.cfg.Cluster)
	c.Label = s.cfg.Federation
	c.Transport = &transport{env: s.env, links: s.links, dialer: s.dialer, inbox: s.inbox, ctx: ctx}
	c.Delegate, c.Events, c.Alive, c.Merge, c.Conflict, c.Ping = d, d, d, d, d, s.coordinates
	c.ProbeInterval, c.ProbeTimeout = s.cfg.ProbeInterval, s.cfg.ProbeTimeout
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = s.cfg.SuspicionMult, s.cfg.SuspicionMaxMult
	c.AwarenessMaxMultiplier = 3
	c.GossipInterval, c.PushPullInterval = s.cfg.GossipInterval, 0 // digests are exchanged instead
	c.GossipToTheDeadTime = 30 * time.Second
	c.TCPTimeout = 2 * s.cfg.DialTimeout
	c.RequireNodeNames = true
	c.DisableTcpPings = true // a probe goes over a stream already
	c.EnableCompression = false
	c.UDPBufferSize = packetBytes
	c.Logger = log.New(logWriter{s.log}, "", 0)
	return memberlist.Create(c)
}

// keepJoined joins every peer that memberlist does not count: at once when a link
// to it comes up, and every few seconds. An outbound-only member also joins the others, in turn:
// one that has missed a refutation and given it up cannot dial it to join.
func (s *swim) keepJoined(ctx context.Context, list *memberlist.Memberlist) {
	var wg sync.WaitGroup
	defer wg.Wait()
	busy := make(chan struct{}, 8) // bounds joins under way
	tick := time.NewTicker(s.cfg.RedialMax)
	defer tick.Stop()
	join := func(c federation.ClusterName) {
		select {
		case busy <- struct{}{}:
		default:
			return
		}
		wg.Go(func() {
			defer func() { <-busy }()
			address := fmt.Sprintf("%s/%s:%d", c, madeUpIP(c), madeUpPort)
			if _, err := list.Join([]string{address}); err != nil {
				s.log.Debug("cannot join a gossip member", "cluster", c, "error", err)
			}
		})
	}
	for ticks := 0; ; {
		select {
		case <-ctx.Done():
			return
		case c := <-s.joins:
			if !s.members.counts(c) {
				join(c)
			}
		case <-tick.C:
			s.readvertise(list)
			links, again := s.links.all(), federation.ClusterName("")
			if ticks++; s.cfg.OutboundOnly && ticks%rejoinTicks == 0 && len(links) > 0 {
				again = slices.Sorted(maps.Keys(links))[ticks/rejoinTicks%len(links)]
			}
			for c, l := range links {
				if l.up.Load() && (c == again || !s.members.counts(c)) { // without a link a join would fail
					join(c)
				}
			}
		}
	}
}

// joinSoon has keepJoined join a peer without waiting for its ticker.
func (s *swim) joinSoon(c federation.ClusterName) {
	select {
	case s.joins <- c:
	default:
	}
}

// logWriter turns memberlist's lines into records of the level they name.
type logWriter struct{ log *slog.Logger }

func (w logWriter) Write(p []byte) (int, error) {
	level, text := slog.LevelDebug, bytes.TrimSpace(p)
	for prefix, l := range map[string]slog.Level{"[ERR] ": slog.LevelWarn, "[WARN] ": slog.LevelInfo, "[INFO] ": slog.LevelDebug, "[DEBUG] ": slog.LevelDebug} {
		if rest, ok := bytes.CutPrefix(text, []byte(prefix)); ok {
			level, text = l, rest
		}
	}
	w.log.Log(context.Background(), level, string(text))
	return len(p), nil
}
