package h2

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

func probeFor(c *Conn, d time.Duration) {
	for range d / time.Second {
		<-time.After(time.Second) // synctest's clock
		c.Probe()
		synctest.Wait()
	}
}

func TestOnlyAPeerThatDoesNotAnswerLosesItsIdleStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		client, server := p.open(t)
		probeFor(p.client, time.Hour)
		if err := server.Write(Part{Head: success, End: true}); err != nil {
			t.Fatal(err)
		}
		if _, err := readAll(client); err != nil {
			t.Errorf("after an idle hour: %v", err)
		}

		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }() // the kernel of a frozen pod
		frozen := New(pipe{near}, p.config())
		go func() { _ = frozen.Run() }()
		stream := frozen.NewStream()
		if err := stream.Write(Part{Head: get}); err != nil {
			t.Fatal(err)
		}
		probeFor(frozen, probeAfter+probeTimeout+time.Second)
		if _, err := stream.Read(); !errors.Is(err, errSilent) {
			t.Errorf("a frozen peer's stream: %v", err)
		}
	})
}

func TestASharedConnectionIsReplacedBeforeItsResetsReachAServersLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		resets := 0
		for ; p.client.Available() && resets < 1000; resets++ {
			client, server := p.open(t)
			client.Close(http2.ErrCodeCancel)
			server.Close(http2.ErrCodeNo)
		}
		if resets != maxResets {
			t.Errorf("it took streams until %d were reset, want %d", resets, maxResets)
		}
	})
}
