package join

import (
	"bytes"
	"strings"
	"testing"
)

func TestAMessageBeyondItsLimitIsNotRead(t *testing.T) {
	text := strings.NewReader(`{"bundle":"` + strings.Repeat("a", 4*maxRequestBytes) + `"}`)
	if _, err := receive[Request](text, maxRequestBytes); err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("got %v", err)
	}
	if read := text.Size() - int64(text.Len()); read > maxRequestBytes {
		t.Errorf("%d bytes were read", read)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add([]byte(`{"secret":"AAAA","bundle":"-----BEGIN CERTIFICATE-----","instanceID":"uid","later":[1]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := receive[Request](bytes.NewReader(data), maxRequestBytes); err == nil && len(r.Secret) > maxRequestBytes {
			t.Errorf("a secret of %d bytes", len(r.Secret))
		}
	})
}
