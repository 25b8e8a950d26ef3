package h2

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

const headerTimeout = 30 * time.Second

// goAwayAfter returns the code of the GOAWAY that a server sends to say's frames within a minute, and when.
func goAwayAfter(t *testing.T, say func(*http2.Framer)) (code http2.ErrCode, after time.Duration) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		near, far := net.Pipe()
		cfg := new(pair).config()
		cfg.MaxStreams, cfg.HeaderTimeout, cfg.OnStream = 1<<20, headerTimeout, func(*Stream) {}
		began := time.Now()
		go New(pipe{far}, cfg).Run()
		go say(http2.NewFramer(near, nil))
		near.SetReadDeadline(began.Add(time.Minute))
		for r := http2.NewFramer(nil, near); ; {
			f, err := r.ReadFrame()
			if err != nil {
				break
			}
			if f, ok := f.(*http2.GoAwayFrame); ok {
				code, after = f.ErrCode, time.Since(began)
			}
		}
		near.Close()
		time.Sleep(time.Minute)
	})
	return code, after
}

func TestRatesOfResetsAndEmptyFramesAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		perSecond int
		say       func(w *http2.Framer, id uint32)
	}{
		"resets":          {resetsPerSecond, func(w *http2.Framer, id uint32) { headers(w, id); w.WriteRSTStream(id, http2.ErrCodeCancel) }},
		"provoked resets": {resetsPerSecond, func(w *http2.Framer, id uint32) { headers(w, id); w.WriteWindowUpdate(id, 1<<31-1) }},
		"empty DATA":      {emptyPerSecond, func(w *http2.Framer, _ uint32) { w.WriteData(1, false, nil) }},
		"PRIORITY_UPDATE": {emptyPerSecond, func(w *http2.Framer, _ uint32) { w.WritePriorityUpdate(1, "u=1") }},
		"PRIORITY":        {emptyPerSecond, func(w *http2.Framer, _ uint32) { w.WritePriority(1, http2.PriorityParam{}) }},
		"SETTINGS":        {emptyPerSecond, func(w *http2.Framer, _ uint32) { w.WriteSettings() }},
		"unknown frames":  {emptyPerSecond, func(w *http2.Framer, _ uint32) { w.WriteRawFrame(0xee, 0, 0, nil) }},
	} {
		for times, want := range map[int]http2.ErrCode{1: http2.ErrCodeNo, 2: http2.ErrCodeEnhanceYourCalm} {
			got, _ := goAwayAfter(t, func(w *http2.Framer) {
				headers(w, 1)
				id := uint32(1)
				for range 3 {
					for range times * c.perSecond {
						id += 2
						c.say(w, id)
					}
					time.Sleep(time.Second)
				}
			})
			if got != want {
				t.Errorf("%s at %d times the limit: %v, want %v", name, times, got, want)
			}
		}
	}
}

func TestAHeaderBlockThatNeverEndsLosesItsConnection(t *testing.T) {
	code, after := goAwayAfter(t, func(w *http2.Framer) {
		w.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0x82}})
		for w.WriteContinuation(1, false, nil) == nil {
			time.Sleep(time.Second)
		}
	})
	if code != http2.ErrCodeEnhanceYourCalm || after != headerTimeout {
		t.Errorf("%v after %s", code, after)
	}
}
