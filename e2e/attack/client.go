package attack

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// Linger says something, then a byte of rest each second, and reads what it is told. It
// returns how long the other end bore it, at most limit.
func Linger(conn net.Conn, say, rest []byte, limit time.Duration) time.Duration {
	defer func() { _ = conn.Close() }()
	began := time.Now()
	_, err := conn.Write(say)
	heard := make([]byte, 512)
	for err == nil && time.Since(began) < limit {
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		if _, err = conn.Read(heard); !errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		err = nil
		if len(rest) > 0 {
			_, err = conn.Write(rest[:1])
			rest = rest[1:]
		}
	}
	return time.Since(began)
}

// lingerLimit is longer than any server should bear somebody who lingers.
const lingerLimit = time.Minute

// Lingerers are so many clients that Linger, each on what dial gives it by its number. They come within
// span, and again that long after their end, until ctx ends. It returns for how long one was
// borne at most.
func Lingerers(ctx context.Context, clients int, span time.Duration, dial func(n int) (net.Conn, error), say, rest []byte) (longest time.Duration) {
	var all sync.WaitGroup
	var mu sync.Mutex                // guards longest
	dials := make(chan struct{}, 32) // a token for each under way, which may hold a thread
	waited := func(d time.Duration) bool {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
		return ctx.Err() == nil
	}
	// Each goroutine starts when its client comes: thousands at once would stall the emulated links of this process.
	for n, began := 0, time.Now(); n < clients && waited(span*time.Duration(n)/time.Duration(clients)-time.Since(began)); n++ {
		all.Go(func() {
			for comes := true; comes; comes = waited(span) {
				dials <- struct{}{}
				conn, err := dial(n)
				<-dials
				if err != nil {
					continue
				}
				lived := Linger(conn, say, rest, lingerLimit)
				mu.Lock()
				longest = max(longest, lived)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return longest
}

// again is how soon a client that was refused tries once more.
const again = 10 * time.Millisecond

// Crowd is so many clients that connect at the same time: who is refused comes again at once,
// who is not stays. All go when ctx ends.
func Crowd[C io.Closer](ctx context.Context, clients int, connect func() (C, error)) {
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for ctx.Err() == nil {
				if c, err := connect(); err == nil {
					<-ctx.Done()
					_ = c.Close()
				}
				select {
				case <-ctx.Done():
				case <-time.After(again):
				}
			}
		})
	}
	all.Wait()
}

// refusedPause follows each refusal of Fill: a gateway grants more once it has seen what the last ones cost.
const refusedPause = 5 * time.Millisecond

// Fill connects, one client after another, until three times as many have come as there is
// room for, and at least 50 were refused, or most have come. It returns those that stand.
func Fill[C io.Closer](most int, connect func() (C, error)) (held []C, refused int) {
	for refused < 2*len(held)+50 && refused+len(held) < most {
		c, err := connect()
		if err != nil {
			refused++
			<-time.After(refusedPause)
			continue
		}
		held = append(held, c)
	}
	return held, refused
}
