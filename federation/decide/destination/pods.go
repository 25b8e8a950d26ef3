package destination

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// sampledPods is how many endpoints a sample has at most.
const sampledPods = 8

// Sample returns a fingerprint of a set of pods: the lowest hashes of their addresses, at most sampledPods of them.
func Sample(addresses []string) federation.PodSample {
	hashes := make([]string, len(addresses))
	for i, address := range addresses {
		hashes[i] = fmt.Sprintf("%.4x", sha256.Sum256([]byte(address)))
	}
	slices.Sort(hashes)
	return federation.PodSample(strings.Join(hashes[:min(len(hashes), sampledPods)], " "))
}

// Replaced says whether both samples are known, and have no endpoint in common.
func Replaced(then, now federation.PodSample) bool {
	stays := func(hash string) bool { return strings.Contains(string(now), hash) }
	return then != "" && now != "" && !slices.ContainsFunc(strings.Fields(string(then)), stays)
}

// PodsOf returns the pod sample for port in a member's report, or "" if there is none.
func PodsOf(report federation.MoveReport, port federation.ServicePort) federation.PodSample {
	for _, p := range report.Pods {
		if p.Service == port {
			return p.Pods
		}
	}
	return ""
}
