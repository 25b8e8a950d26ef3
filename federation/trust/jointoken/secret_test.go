package jointoken

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

func TestParseSecret(t *testing.T) {
	random := fmt.Sprintf("%x", sha256.Sum256(nil))
	const encoded = "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
	for text, want := range map[string]string{
		random: random, "\uFEFF" + random + "\r\n": random, encoded + "\n": encoded,
		"": "", random[:44]: "", random[:62]: "", random + random: "", strings.Repeat("0123abcd", 8): "", "correct horse battery staple": "",
	} {
		got, err := ParseSecret(text)
		if string(got) != want || want == "" && !strings.Contains(fmt.Sprint(err), "openssl rand") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}
