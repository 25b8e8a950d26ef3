package server

import "testing"

// Most tests shorten the election timeout.
func TestAMemberSyncsItsDataAndKeepsItsElectionTimeout(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir, cfg.ListenClient = t.TempDir(), "127.0.0.1:2379"
	for want, cfg := range map[uint]Config{1000: cfg, 2500: cfg.BuiltIn("prod")} {
		if got := (&Server{cfg: cfg}).etcdConfig(); got.ElectionMs != want || got.TickMs != want/10 || got.UnsafeNoFsync {
			t.Errorf("elections after %d ms, heartbeats every %d ms, no fsync: %t; want %d ms, a tenth of that, and fsync", got.ElectionMs, got.TickMs, got.UnsafeNoFsync, want)
		}
	}
}
