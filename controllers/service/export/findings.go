package export

import (
	"slices"
	"strings"
)

// findings collects the causes of one condition. The zero value has none.
type findings struct{ reasons, messages []string }

func (f *findings) add(reason string, messages ...string) {
	if len(messages) > 0 && !slices.Contains(f.reasons, reason) {
		f.reasons = append(f.reasons, reason)
	}
	f.messages = append(f.messages, messages...)
}

// reason joins the reasons by commas, as mcs-api asks for conflicts.
func (f *findings) reason() string { return strings.Join(f.reasons, ",") }

func (f *findings) message() string { return strings.Join(f.messages, ". ") }
