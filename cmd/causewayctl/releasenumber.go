package main

import (
	"regexp"
	"strings"
)

// numberedCommit is a line of hack/releases.
type numberedCommit struct{ commit, number string }

// releases are oldest first. Their programs were built before they had a number, and report only the commit.
func releases() []numberedCommit {
	return []numberedCommit{
		{"101649424b0fa23c22bfe4398495c3f1c116fd79", "0.1.0"},
		{"31fdecf5cbefc5a85a2537ada69f0ca2b89cca10", "0.2.0"},
		{"77b1f223f520c6a9868ce03aeae5c07b4c61a16e", "0.3.0"},
		{"62d671a6be9839a7d1e70939bbda644403d63d79", "0.4.0"},
		{"efd46d6492ca73d2e01a6e96f91ce5eb4fa31ed0", "0.5.0"},
		{"8ee7b853211e7399deaf150ed5bae98b495ba565", "0.6.0"},
		{"e072c7da33c6e2db4770f8a6098201cc1f4bd038", "0.7.0"},
		{"ac1588cf0680849c88fd78deae5667ddea47d73c", "0.8.0"},
		{"a6c3fe836f7a6f703660c77b1ebb3cd3f1eb0287", "0.9.0"},
	}
}

// releaseOf returns the release number of a process, from the version that it reports; empty if that
// is unknown. own is the version of this program, which is newer than every release that it knows.
func releaseOf(reported, own string) string {
	described, stamp, _ := strings.Cut(reported, " ")
	if tag := regexp.MustCompile(`^v(\d+\.\d+\.\d+)(-\d+-g[0-9a-f]+)?(-dirty)?$`).FindStringSubmatch(described); tag != nil {
		if tag[2]+tag[3] != "" {
			return "after " + tag[1]
		}
		return tag[1]
	}
	const shortest = 7 // of git's abbreviations
	commit, known := strings.Trim(stamp, "()"), releases()
	for _, r := range known {
		if len(commit) < shortest || !strings.HasPrefix(r.commit, commit) {
			continue
		}
		if strings.HasSuffix(described, "-dirty") {
			return "after " + r.number
		}
		return r.number
	}
	if reported == own {
		return "after " + known[len(known)-1].number
	}
	return ""
}
