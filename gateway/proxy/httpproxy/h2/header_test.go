package h2

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// generatedFields is a header list that is often malformed or too long.
func generatedFields(random *rand.Rand) (fields Fields) {
	names := []string{":method", ":path", ":status", ":made-up", "accept", "accept", "cookie", "x-a", "x-b", "Upper", "a b", "", "é"}
	values := []string{"", "GET", "200", "a, b", "a, b", "x", "y", strings.Repeat("long", 60), "a\nb"}
	for range random.IntN(5) {
		fields = append(fields, hpack.HeaderField{Name: names[random.IntN(len(names))], Value: values[random.IntN(len(values))], Sensitive: random.IntN(8) == 0})
	}
	return fields
}

// The blocks follow each other on one connection, so a field that is carried into the next block shows too.
func TestHeaderBlocksAreReadAsByTheFramer(t *testing.T) {
	const maxHeader = 400
	var forUs, forFramer, block bytes.Buffer
	random, encoder := rand.New(rand.NewPCG(1, 2)), hpack.NewEncoder(&block)
	ours, headers, theirs := http2.NewFramer(&forUs, &forUs), newHeaderReader(maxHeader), http2.NewFramer(&forFramer, &forFramer)
	theirs.ReadMetaHeaders, theirs.MaxHeaderListSize = hpack.NewDecoder(headerTableSize, nil), maxHeader
	var earlier, earlierWant Fields
	seen := map[string]int{}
	for range 20_000 {
		fields := generatedFields(random)
		block.Reset()
		for _, f := range fields {
			_ = encoder.WriteField(f)
		}
		frame := http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true}
		_, _ = ours.WriteHeaders(frame), theirs.WriteHeaders(frame)

		f, wantErr := theirs.ReadFrame()
		got, err := new(Conn).readFrame(ours, headers)
		if _, malformed := err.(http2.StreamError); malformed && wantErr != nil { //nolint:errorlint // not wrapped
			seen["malformed"]++
			continue
		}
		want, _ := f.(*http2.MetaHeadersFrame)
		if err != nil && wantErr == nil && want.Truncated { // we find a wrong pseudo-header field before it proves too long
			continue
		}
		if err != nil || wantErr != nil {
			t.Fatalf("%v: got %v, want %v", fields, err, wantErr)
		}
		b := got.(*headerBlock)
		if b.truncated != want.Truncated || !slices.Equal(b.fields, want.Fields) {
			t.Fatalf("got %v (truncated: %t), want %v (%t)", b.fields, b.truncated, want.Fields, want.Truncated)
		}
		if !slices.Equal(earlier, earlierWant) {
			t.Fatalf("the fields %v have become %v", earlierWant, earlier)
		}
		earlier, earlierWant = b.fields, want.Fields
		seen[map[bool]string{false: "whole", true: "truncated"}[b.truncated]]++
	}
	if len(seen) != 3 {
		t.Errorf("not all kinds of block were generated: %v", seen)
	}
}

func TestChunksKeepTheirBytesInAtMostTwiceTheirMemory(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	for range 200 {
		var q chunks
		var want, got []byte
		for range random.IntN(20) {
			data := make([]byte, random.IntN(1+maxFrame>>random.IntN(14)))
			_, _ = source.Read(data)
			q.append(data)
			want = append(want, data...)
		}
		for !q.empty() {
			c := q.take()
			if cap(c.data) > max(minChunk, 2*len(c.data)) || len(c.data) > maxFrame {
				t.Fatalf("%d bytes take %d", len(c.data), cap(c.data))
			}
			got = append(got, c.data...)
			c.free()
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("got %d bytes that are not the %d appended", len(got), len(want))
		}
	}
}
