package install

import (
	"time"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

// otherWork is the time for all that is not a gateway's wait: images, certificates, hooks and the other workloads.
const otherWork = 2 * time.Minute

// installTime is how long new gateways may take, which wait for their load balancers side by side.
func installTime(all release.Values) time.Duration {
	return otherWork + time.Duration(number(all, "gateway.peerWaitSeconds"))*time.Second
}

// number is 0 for a value that is none. Helm reads a number from a file as float64, and from --set as int64.
func number(values release.Values, path string) int {
	switch n := values.Get(path).(type) {
	case float64:
		return int(n)
	case int64:
		return int(n)
	case int:
		return n
	}
	return 0
}
