package main

import (
	"strings"
	"testing"
)

func TestAnUpgradeSaysHowToKeepTheOldDefault(t *testing.T) {
	for from, want := range map[string]bool{"efd46d64": true, "v0.5.0": true, "v0.4.0-7-gabcdef0": true, "v0.6.0": false, "v0.5.0-3-gabcdef0": false, "dev": false} {
		if got := changedDefault(from); strings.Contains(got, "--set defaults.degraded=Move") != want {
			t.Errorf("from %s: %q", from, got)
		}
	}
}
