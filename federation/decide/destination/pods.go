package destination

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// sampledPods is how many endpoints a sample has at most. More would not fit into a text of a presence.
	sampledPods = 27
	// fewPods is the size from which a sample may be a part of the pods, and so many pods are enough to compare two such parts.
	fewPods = 8
	// highestHash sorts after or with every hash.
	highestHash = "ffffffff"
)

// Sample returns a fingerprint of a set of pods: the lowest hashes of their addresses, at most sampledPods of them. A sample of
// fewPods or more repeats its last hash if it has all the pods.
func Sample(addresses []string) federation.PodSample {
	hashes := make([]string, len(addresses))
	for i, address := range addresses {
		hashes[i] = fmt.Sprintf("%.4x", sha256.Sum256([]byte(address)))
	}
	slices.Sort(hashes)
	switch hashes = slices.Compact(hashes); {
	case len(hashes) > sampledPods:
		hashes = hashes[:sampledPods]
	case len(hashes) >= fewPods:
		hashes = append(hashes, hashes[len(hashes)-1])
	}
	return federation.PodSample(strings.Join(hashes, " "))
}

// sample is a PodSample as it is read. It has every pod whose hash is at most bound.
type sample struct {
	hashes []string
	bound  string
}

func readSample(s federation.PodSample) sample {
	hashes := strings.Fields(string(s))
	if n := len(hashes); n >= fewPods && hashes[n-1] != hashes[n-2] {
		return sample{hashes, hashes[n-1]}
	}
	return sample{slices.Compact(hashes), highestHash}
}

// absentFrom counts the pods of s that are known not to be in other, and says whether those are all its pods.
func (s sample) absentFrom(other sample) (n int, all bool) {
	for _, hash := range s.hashes {
		if hash <= other.bound && !slices.Contains(other.hashes, hash) {
			n++
		}
	}
	return n, n == len(s.hashes) && s.bound == highestHash
}

// MayBeReplaced says whether both samples are known, and show no pod in common. That is enough to make a pass old.
func MayBeReplaced(then, now federation.PodSample) bool {
	stays := func(hash string) bool { return strings.Contains(string(now), hash) }
	return then != "" && now != "" && !slices.ContainsFunc(strings.Fields(string(then)), stays)
}

// Replaced says whether the samples show that the pods have been replaced, which it takes to end a failure. A pod that has only
// dropped out of the sample, because pods with lower hashes have been added, shows nothing.
func Replaced(then, now federation.PodSample) bool {
	if !MayBeReplaced(then, now) {
		return false
	}
	before, after := readSample(then), readSample(now)
	gone, allGone := before.absentFrom(after)
	added, allNew := after.absentFrom(before)
	return allGone || allNew || min(gone, added) >= fewPods
}

// Outdated says whether a finding is no longer about the pods that a cluster has now. In doubt, a failure stands and a pass does not.
func Outdated(f federation.Finding, now federation.PodSample) bool {
	if f.Failure != "" {
		return Replaced(f.Pods, now)
	}
	return MayBeReplaced(f.Pods, now)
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
