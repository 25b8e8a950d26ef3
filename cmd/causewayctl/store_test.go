package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/policystore/storetest"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// serveStore runs a real store with the certificates that `store init` has made.
func serveStore(t *testing.T, certs string) string {
	t.Helper()
	cfg := server.DefaultConfig()
	cfg.DataDir, cfg.ListenClient = t.TempDir(), testport.Reserve(t)
	cfg.CertFile, cfg.KeyFile, cfg.ClientCAFile = filepath.Join(certs, "store/tls.crt"), filepath.Join(certs, "store/tls.key"), filepath.Join(certs, "store/ca.crt")
	storetest.Start(t, cfg)
	return "https://" + cfg.ListenClient
}

func TestStoreIsSetUpFromNothingByItsCommands(t *testing.T) {
	certs := filepath.Join(t.TempDir(), "certs")
	run := func(says string, args ...string) string {
		t.Helper()
		text, err := ctl(t, append([]string{"store", "--certs", certs}, args...)...)
		if err != nil || !strings.Contains(text, says) {
			t.Fatalf("%v: %v, want %q in:\n%s", args, err, says, text)
		}
		if strings.Contains(text, "PRIVATE KEY") && !strings.Contains(strings.Join(args, " "), "secret") {
			t.Errorf("%v prints a key", args)
		}
		return text
	}
	run("start the store's members", "init", "--store-host", "127.0.0.1")
	root := read(t, certs, "store-root.crt")
	at := "--endpoints=" + serveStore(t, certs)
	run("turned authentication on", "init", at, "--federation", "prod")
	if string(root) != string(read(t, certs, "store-root.crt")) {
		t.Error("root's certificate was made anew")
	}
	run("wrote "+filepath.Join(certs, "us-east", "tls.crt"), "add-cluster", "us-east", "--federation", "prod", "--author", at)
	if name := commonName(t, read(t, certs, "us-east/tls.crt")); name != "us-east" {
		t.Errorf("the certificate's common name is %q", name)
	}
	secret := run("kind: Secret", "add-cluster", "eu-west", "--federation", "prod", "-o", "secret", at)
	for _, want := range []string{"name: causeway-store", "namespace: causeway-system", "ca.crt:", "tls.crt:", "tls.key:"} {
		if !strings.Contains(secret, want) {
			t.Errorf("the Secret has no %q", want)
		}
	}
	run("authentication on", "status", at)
	removal := func(user bool, args ...string) {
		t.Helper()
		var r admin.Removal
		if text := run("{", append([]string{"remove-cluster", "ap-south", "--federation", "prod", "-o", "json", at}, args...)...); json.Unmarshal([]byte(text), &r) != nil || r.User != user {
			t.Errorf("%v is no JSON of the removal:\n%s", args, text)
		}
	}
	run("", "add-cluster", "ap-south", "--federation", "prod", at)
	removal(true)
	removal(true, "--yes")
	removal(false)
	run("this would delete, with --yes", "remove-cluster", "eu-west", "--federation", "prod", at)
	run("deleted user eu-west", "remove-cluster", "eu-west", "--federation", "prod", "--yes", at)
	run("nothing to do", "remove-cluster", "eu-west", "--federation", "prod", at)
	file := filepath.Join(t.TempDir(), "backup.db")
	run("sha256 ", "backup", file, at)
	run("causewayctl store accept", "restore", file, "--data-dir", filepath.Join(t.TempDir(), "new"))
	run("history begins at 1", "compact-check", "--federation", "prod", at)
	run("Freed ", "reclaim", at)

	own := read(t, certs, "store/tls.crt")
	if _, err := ctl(t, "store", "--certs", certs, "add-cluster", "store", "--federation", "prod", at); err == nil || !strings.Contains(err.Error(), "-o secret") || string(own) != string(read(t, certs, "store/tls.crt")) {
		t.Errorf("a cluster called store took the store's own certificate: %v", err)
	}
	us := []string{"--cert", filepath.Join(certs, "us-east/tls.crt"), "--key", filepath.Join(certs, "us-east/tls.key")}
	if _, err := ctl(t, append([]string{"store", "--certs", certs, "add-cluster", "ap-south", "--federation", "prod", at}, us...)...); err == nil || !strings.Contains(err.Error(), "root's client certificate") {
		t.Errorf("a cluster that adds another: %v", err)
	}
}

func TestStoreCommandsRefuseWhatCannotWork(t *testing.T) {
	certs := filepath.Join(t.TempDir(), "certs")
	for says, args := range map[string][]string{
		"--store-host is empty":   {"init"},
		"--validity":              {"init", "--store-host", "h", "--validity", "1m"},
		"--endpoints is empty":    {"status"},
		"--federation is empty":   {"add-cluster", "a"},
		"belongs to the store":    {"add-cluster", "root", "--federation", "prod"},
		"store-ca.key is missing": {"add-cluster", "a", "--federation", "prod"},
		"--output":                {"add-cluster", "a", "--federation", "prod", "-o", "yaml"},
		"--peer-url is empty":     {"add-member", "store-2"},
		"--data-dir is empty":     {"restore", "file"},
		"--store-ca":              {"backup", "file", "--endpoints", "https://127.0.0.1:1"},
	} {
		if _, err := ctl(t, append([]string{"store", "--certs", certs}, args...)...); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v, want %q", args, err, says)
		}
	}
	if exists(certs) {
		t.Error("a refused call wrote files")
	}
}

func commonName(t *testing.T, data []byte) string {
	t.Helper()
	return parse(t, data).Subject.CommonName
}
