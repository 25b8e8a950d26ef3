package httpproxy

import "testing"

func FuzzClassify(f *testing.F) {
	for _, s := range []string{"", "GET / HTTP/1.1\r\n", preface, "PRI * HTTP/2.0\r\n\r\nXX", "\x16\x03", "CONNECT a:1 HTTP/1.1\r\n", " / HTTP/1.1\n", "GET  HTTP/1.1\n", "\r\nGET / HTTP/1.1\r\n", "M-SEARCH * HTTP/1.0\n"} {
		for cut := range uint16(len(s) + 1) {
			f.Add([]byte(s), cut)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, cut uint16) {
		last := classify(b)
		if last == undecided && len(b) >= maxRequestLine+maxMethod+2*maxEmptyLines+1 {
			t.Fatalf("%d bytes, and undecided", len(b))
		}
		// Once decided, more bytes change nothing.
		i := int(cut) % (len(b) + 1)
		if p := classify(b[:i]); p != undecided && p != last {
			t.Fatalf("%s after %d bytes, and %s after %d", p, i, last, len(b))
		}
	})
}
