package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

// compactTalk has every kind of compact frame, and each reason why a beat is not shortened.
func compactTalk() []frame {
	b := wireBeat
	beat := func(change func()) []byte { change(); return healthlog.EncodeHeartbeat(b) }
	return []frame{
		{frameCompact, 0, []byte{}},
		{framePing, time.Hour, []byte{}},
		{frameBeat, time.Second, beat(func() {})},
		{frameBeat, 2 * time.Second, beat(func() { b.Age, b.Ticks, b.Token = 0, 308, healthlog.Token{4} })},
		{frameBeat, 3 * time.Second, beat(func() { b.Ticks += 256 })},
		{frameBeat, 3 * time.Second, beat(func() { b.Ticks-- })},
		{frameBeat, 3 * time.Second, beat(func() { b.Version.Sequence++ })},
		{frameBeat, 3 * time.Second, beat(func() { b.Owner = "eu-west" })},
		{frameBeat, 3 * time.Second, beat(func() { b.Age = time.Second })},
		{frameLegChanges, time.Minute, encodeLegs(wireLegs, 0)},
		{77, time.Minute, []byte("a later version's")},
		{framePong, time.Minute, []byte{}},
	}
}

func writeFrames(all []frame) (wire []byte) {
	var w frameWriter
	for _, f := range all {
		wire = append(wire, w.encode(f.kind, f.sent, f.body)...)
	}
	return wire
}

func readFrames(wire []byte) (all []frame, err error) {
	for r := newFrameReader(bytes.NewReader(wire), 1<<12); ; {
		f, err := r.next()
		if err != nil {
			return all, err
		}
		all = append(all, f)
	}
}

func TestCompactFramesAreReadAsTheyWereWritten(t *testing.T) {
	want := compactTalk()
	got, err := readFrames(wiretest.Same(t, "frames-compact", writeFrames(want)))
	if d := cmp.Diff(want, got, cmp.AllowUnexported(frame{})); !errors.Is(err, io.EOF) || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
	if n := len(writeFrames(want[:4])) - len(writeFrames(want[:3])); n != 20 {
		t.Errorf("a beat that follows another one takes %d bytes", n)
	}
}

func TestMalformedCompactFramesAreRefused(t *testing.T) {
	for name, wire := range map[string][]byte{
		"a number without end":  bytes.Repeat([]byte{255}, 20),
		"no type":               {0, 0, 0},
		"too long":              binary.AppendUvarint([]byte{framePacket, 0}, math.MaxUint64),
		"before its connection": binary.AppendVarint([]byte{framePing}, -1),
		"at the end of time":    binary.AppendVarint([]byte{framePing}, math.MaxInt64),
		"a knot without a beat": append([]byte{frameKnot}, make([]byte, 18)...),
	} {
		if _, err := readFrames(slices.Concat(writeFrames(compactTalk()[:1]), wire)); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
