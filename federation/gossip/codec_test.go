package gossip

import (
	"bytes"
	"testing"
	"time"
)

var testBounds = bounds{clusters: 4, services: 8, bytes: 1 << 16}

func FuzzReadFrame(f *testing.F) {
	f.Add(appendFrame(nil, 1, time.Second, []byte("body")))
	f.Add([]byte{255, 255, 255, 255, 255})
	f.Add(writeFrames(compactTalk()))
	f.Fuzz(func(_ *testing.T, data []byte) {
		_, _ = readFrames(data)
		_, _ = readPreamble(bytes.NewReader(data))
	})
}
