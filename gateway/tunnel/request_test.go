package tunnel

import (
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var requestOpen = Open{Port: federation.ServicePort{Service: federation.ServiceName{Namespace: "n", Name: "s"}, Port: 80},
	HTTP: HTTPRequest{Version: 2, Repeatable: true, Timeout: 258 * time.Millisecond, Avoid: [4]uint32{7}}}

func TestOpenOfARequestIsAsDocumented(t *testing.T) {
	const want = "\x10" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x50\x01n\x01s" +
		"\x02\x01\x00\x00\x01\x02" + "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	if got := string(requestOpen.Append(nil)); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, err := DecodeOpen([]byte(want)); err != nil || got != requestOpen {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := DecodeOpen([]byte(want[:len(want)-1])); !errors.Is(err, ErrBadFrame) {
		t.Errorf("cut short: %v", err)
	}
}

func TestSizesInOpenAreAsDocumented(t *testing.T) {
	const want = "\x10" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x50\x01n\x01s" +
		"\x02\x07\x00\x00\x01\x02" + "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x10\x00\x00" + "\x00\x00\x01\x00"
	o := requestOpen
	o.HTTP.Complete, o.Upload, o.claim = true, 1<<20, 256
	if got := string(o.Append(nil)); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, err := DecodeOpen([]byte(want)); err != nil || got != o {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestFreshInOpenIsAsDocumented(t *testing.T) {
	const want = "\x10" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x50\x01n\x01s" +
		"\x02\x09\x00\x00\x01\x02" + "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	o := requestOpen
	o.HTTP.Fresh = true
	if got := string(o.Append(nil)); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, err := DecodeOpen([]byte(want)); err != nil || got != o {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestABatchEndsWithAPauseOrWithBulk(t *testing.T) {
	var now time.Duration
	clock := func() time.Duration { return now }
	small, large := requestOpen, requestOpen
	small.Download, large.Download = batchMessage, batchMessage+1
	for name, c := range map[string]struct {
		pause   time.Duration
		traffic int64
		open    Open
		joins   bool
	}{
		"the next request": {batchGap, batchBytes, small, true},
		"after a pause":    {2 * batchGap, 0, small, false},
		"behind bulk":      {0, 2 * batchBytes, small, false},
		"a download":       {0, 0, large, false},
		"an unknown size":  {0, 0, requestOpen, false},
		"a connection":     {0, 0, Open{}, false},
	} {
		var b batch
		on := &Tunnel{cfg: Config{Dialer: true}}
		b.begin(small, on, clock)
		now += c.pause
		on.traffic.Add(c.traffic)
		if got := b.tunnel(c.open, clock) == on; got != c.joins {
			t.Errorf("%s: joins is %t", name, got)
		}
	}
}
