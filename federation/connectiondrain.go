package federation

import (
	"cmp"
	"time"
)

// ConnectionDrain is how long open connections stay at a cluster that new ones no longer go to. Zero leaves that to the gateway.
type ConnectionDrain time.Duration

// NeverDrain keeps connections where they are, also after their preferred cluster has recovered.
const NeverDrain ConnectionDrain = -1

const (
	neverDrainText     = "Never"
	maxConnectionDrain = 24 * time.Hour
)

// ReadConnectionDrain reads what String returns. Any other text may be a later release's, and counts as unset.
func ReadConnectionDrain(text string) ConnectionDrain {
	if text == neverDrainText {
		return NeverDrain
	}
	if text == "" {
		return 0
	}
	d, _ := time.ParseDuration(text)
	return ConnectionDrain(min(max(d, 0), maxConnectionDrain))
}

// String is empty if d is unset.
func (d ConnectionDrain) String() string {
	switch d {
	case 0:
		return ""
	case NeverDrain:
		return neverDrainText
	}
	return time.Duration(d).String()
}

// Or returns d, or the gateway's own drain time if d is unset. In the argument and the result, 0 means no limit.
func (d ConnectionDrain) Or(gateways time.Duration) time.Duration {
	return max(cmp.Or(time.Duration(d), gateways), 0)
}
