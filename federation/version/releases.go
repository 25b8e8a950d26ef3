package version

import (
	"regexp"
	"slices"
	"strings"
)

// Release is a line of hack/releases.
type Release struct {
	Commit, Number string
	// Schema is the annotation federation.causeway.dev/schema of its operators' pods; 0 if they have none.
	Schema int
}

// Releases are oldest first. Their programs were built before they had a number, and report only the commit.
func Releases() []Release {
	return []Release{
		{"101649424b0fa23c22bfe4398495c3f1c116fd79", "0.1.0", 0},
		{"31fdecf5cbefc5a85a2537ada69f0ca2b89cca10", "0.2.0", 0},
		{"77b1f223f520c6a9868ce03aeae5c07b4c61a16e", "0.3.0", 0},
		{"62d671a6be9839a7d1e70939bbda644403d63d79", "0.4.0", 0},
		{"efd46d6492ca73d2e01a6e96f91ce5eb4fa31ed0", "0.5.0", 0},
		{"8ee7b853211e7399deaf150ed5bae98b495ba565", "0.6.0", 6},
		{"e072c7da33c6e2db4770f8a6098201cc1f4bd038", "0.7.0", 7},
		{"ac1588cf0680849c88fd78deae5667ddea47d73c", "0.8.0", 8},
		{"a6c3fe836f7a6f703660c77b1ebb3cd3f1eb0287", "0.9.0", 9},
		{"9a3a501e8b3215a0fcb279a229ac307c792b735e", "0.10.0", 10},
	}
}

// Latest is the release that this program follows.
func Latest() Release {
	all := Releases()
	return all[len(all)-1]
}

// AtCommit returns the release at a commit, which may be abbreviated and may end in "-dirty".
func AtCommit(commit string) (Release, bool) {
	const shortest = 7 // of git's abbreviations
	commit = strings.TrimSuffix(commit, "-dirty")
	for _, r := range Releases() {
		if len(commit) >= shortest && strings.HasPrefix(r.Commit, commit) {
			return r, true
		}
	}
	return Release{}, false
}

// Number returns the release number of a process, from the version that it reports; empty if that
// is unknown. own is the version of this program, which is newer than every release that it knows.
func Number(reported, own string) string {
	described, stamp, _ := strings.Cut(reported, " ")
	if tag := regexp.MustCompile(`^v(\d+\.\d+\.\d+)(-\d+-g[0-9a-f]+)?(-dirty)?$`).FindStringSubmatch(described); tag != nil {
		if tag[2]+tag[3] != "" {
			return "after " + tag[1]
		}
		return tag[1]
	}
	switch r, known := AtCommit(strings.Trim(stamp, "()")); {
	case known && strings.HasSuffix(described, "-dirty"):
		return "after " + r.Number
	case known:
		return r.Number
	case reported == own:
		return "after " + Latest().Number
	}
	return ""
}

// Outdated says whether a process reports the version of a release before the latest, with which this program does not work.
func Outdated(reported string) bool {
	number := strings.TrimPrefix(Number(reported, ""), "after ")
	return number != Latest().Number && slices.ContainsFunc(Releases(), func(r Release) bool { return r.Number == number })
}
