package check

import (
	"fmt"
	"slices"
	"time"
)

const (
	// noticeableSkew is the threshold of the alert CausewayClockSkew.
	noticeableSkew = 10 * time.Second
	// maxSkew is how far in the future a peer's certificate may begin.
	maxSkew = 5 * time.Minute

	skewHarm = "Beyond 5 minutes, clusters reject each other's new certificates."
)

func offset(ahead time.Duration) string {
	if ahead < 0 {
		return fmt.Sprintf("%s behind", -ahead.Round(time.Second))
	}
	return fmt.Sprintf("%s ahead of", ahead.Round(time.Second))
}

// checkLocalClock compares with this machine, which is all that can be done before an installation.
func checkLocalClock(j judge) Result {
	if j.ClockAhead.Abs() > noticeableSkew {
		return localClock.warn("the API server's clock is %s this machine's", offset(j.ClockAhead)).
			fix("Synchronize the clock that is wrong with NTP. %s", skewHarm)
	}
	return localClock.ok("the API server's clock is within %s of this machine's", noticeableSkew)
}

func checkClockSkew(j judge) []Result {
	if j.Skew.Err != nil {
		return []Result{clockSkew.unread(j.Skew.Err)}
	}
	if nameTaken(j) {
		return []Result{clockSkew.skip("peers send no clock readings to a cluster that is no member").fix(repairName)}
	}
	var off, unknown []string
	var skews []time.Duration
	peers := j.peers()
	for _, p := range peers {
		switch skew, known := j.Skew.Value[p.Name]; {
		case bothDialOut(p, j.dialsOut()): // the two never gossip directly, and each compares itself with a third cluster
		case !known || !gossips(p): // a silent peer's last reading stays in the metric
			unknown = append(unknown, p.Name)
		case skew.Abs() > noticeableSkew:
			off, skews = append(off, p.Name), append(skews, skew)
		}
	}
	var out []Result
	if len(off) > 1 && len(off) == len(peers)-len(unknown) && slices.Max(skews)-slices.Min(skews) <= noticeableSkew {
		out = append(out, skewed(skews[0], "this cluster's clock is %s those of %s", offset(-skews[0]), list(off)).
			fix("Synchronize this cluster's nodes with NTP, first that of %s. %s", j.Leader, skewHarm))
	} else {
		for i, name := range off {
			out = append(out, skewed(skews[i], "the clock of %s is %s this cluster's", name, offset(skews[i])).
				fix("Synchronize the nodes of %s with NTP, or this cluster's if those are right. %s", name, skewHarm))
		}
	}
	if len(unknown) > 0 {
		out = append(out, clockSkew.skip("no current clock reading has arrived from %s", list(unknown)).fix("Readings travel by gossip: see the links below."))
	}
	if len(out) == 0 && len(peers) > 0 {
		return []Result{clockSkew.ok("every peer's clock is within %s of this cluster's", noticeableSkew)}
	}
	return bounded(clockSkew, out)
}

func skewed(by time.Duration, format string, args ...any) problem {
	if by.Abs() > maxSkew {
		return clockSkew.fail(format, args...)
	}
	return clockSkew.warn(format, args...)
}
