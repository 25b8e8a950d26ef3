package jointoken

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// MaxBytes bounds a token's text, white space included.
const MaxBytes = 64 << 10

// The text is <prefix><version>.<JSON in base64url>.<checksum>.
const (
	prefix  = "causeway-join-"
	version = "v1"
)

// ErrInvalid is wrapped by every error of Parse and Encode.
var ErrInvalid = errors.New("the token is invalid")

// Encode returns the token as one line of text, which holds its secret.
func (t Token) Encode() (string, error) {
	if err := t.Validate(); err != nil {
		return "", fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	content, err := json.Marshal(t) //nolint:gosec // the text is meant to hold the secret
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	body := base64.RawURLEncoding.EncodeToString(content)
	text := prefix + version + "." + body + "." + checksum(body)
	if len(text) > MaxBytes {
		return "", fmt.Errorf("%w: it would have %d bytes, at most %d are allowed: the inviter has too many root certificates", ErrInvalid, len(text), MaxBytes)
	}
	return text, nil
}

// Parse reads what Encode wrote. It ignores white space anywhere, and what Windows adds when it
// redirects output into a file: a byte order mark and UTF-16. It does not look at the clock.
func Parse(text string) (Token, error) {
	if len(text) > MaxBytes {
		return invalid("it has more than %d bytes: give the output of `causewayctl token create` and nothing else", MaxBytes)
	}
	text = strings.Map(dropPadding, text)
	rest, ours := strings.CutPrefix(text, prefix)
	parts := strings.Split(rest, ".")
	switch {
	case text == "":
		return invalid("it is empty: did `causewayctl token create` fail?")
	case !ours:
		return invalid("it does not begin with %q: give the output of `causewayctl token create` and nothing else", prefix)
	case len(parts) > 1 && parts[0] != version:
		return invalid("it is of version %.8q, and this program reads %q: upgrade Causeway here", parts[0], version)
	case len(parts) != 3 || parts[2] != checksum(parts[1]):
		return invalid("it is truncated or damaged: copy all of it again")
	}
	var t Token
	content, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(content, &t) != nil {
		return invalid("its content cannot be read: create a new one")
	}
	if err := t.Validate(); err != nil {
		return invalid("%w: create a new one", err)
	}
	return t, nil
}

func invalid(format string, args ...any) (Token, error) {
	return Token{}, fmt.Errorf("%w: %w", ErrInvalid, fmt.Errorf(format, args...))
}

// dropPadding drops what is no part of any token. UTF-16 shows as zero bytes, and its byte order
// mark as invalid UTF-8.
func dropPadding(r rune) rune {
	if unicode.IsSpace(r) || r == 0 || r == '\uFEFF' || r == unicode.ReplacementChar {
		return -1
	}
	return r
}

func checksum(body string) string {
	sum := sha256.Sum256([]byte(body))
	return hex.EncodeToString(sum[:4])
}
