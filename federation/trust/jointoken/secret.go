package jointoken

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// minDistinctBytes tells a typed pattern from a random secret, which has about 30 different bytes.
const minDistinctBytes = 17

// ParseSecret returns a secret that the user has made, without white space. Its text is what is hashed and sent.
func ParseSecret(text string) ([]byte, error) {
	const remedy = "make one with `openssl rand -hex 32`"
	text = strings.Map(dropPadding, text)
	bits, err := hex.DecodeString(text)
	if err != nil {
		bits, err = base64.StdEncoding.DecodeString(text)
	}
	if err != nil || len(bits) != secretBytes {
		return nil, fmt.Errorf("the secret has %d characters, want 256 bits as 64 hexadecimal digits or in base64: %s", len(text), remedy)
	}
	if slices.Sort(bits); len(slices.Compact(bits)) < minDistinctBytes {
		return nil, errors.New("the secret is not random: " + remedy)
	}
	return []byte(text), nil
}
