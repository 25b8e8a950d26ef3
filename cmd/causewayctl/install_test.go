package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

func TestATokenIsReadFromAFileOrStandardInputAndNeverPrinted(t *testing.T) {
	ca, err := pki.NewAuthority("first")
	if err != nil {
		t.Fatal(err)
	}
	id, secret := jointoken.NewCredentials()
	text, err := jointoken.Token{
		ID: id, Secret: secret, Expires: time.Now(), Federation: "prod", Cluster: "second", Region: "eu-west",
		Inviter: jointoken.Inviter{Cluster: "first", TrustDomain: "example.org", Addresses: []string{"127.0.0.1:1"}, Bundle: string(ca.CertPEM)},
	}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	pasted, file := "  "+text[:70]+"\r\n "+text[70:]+"\r\n", filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(pasted), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{file, "-"} {
		if token, err := readToken(t.Context(), name, strings.NewReader(pasted)); err != nil || token.ID != id {
			t.Errorf("%s: got %s, %v", name, token, err)
		}
	}
	if _, err := readToken(t.Context(), "-", strings.NewReader(text[:len(text)-20])); !errors.Is(err, jointoken.ErrInvalid) {
		t.Errorf("a truncated token: %v", err)
	}
	if _, err := readToken(t.Context(), text, nil); err == nil || strings.Contains(err.Error(), text[:40]) {
		t.Errorf("a token in place of its file: %v", err)
	}
	terminal, typing := io.Pipe()
	defer func() { _ = typing.Close() }()
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := readToken(interrupted, "-", terminal); !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted read: %v", err)
	}
}

func TestInstallCommandsRefuseBadFlagsBeforeTheyReadTheKubeconfig(t *testing.T) {
	for call, says := range map[string]string{
		"init --federation prod -o yaml":   "add --dry-run",
		"leave --causeway-namespace other": "causeway-system only",
		"leave --timeout 0s":               "positive duration",
		"join - --values -":                "both the token and --values",
		"upgrade a --context b":            "not both",
		"upgrade a b --dry-run -o yaml":    "one context at a time",
		"export shop/checkout:80":          "names no Service",
		"unexport shop/checkout -n other":  "give the namespace once",
	} {
		cmd := command(io.Discard)
		cmd.SetArgs(append(strings.Fields(call), "--kubeconfig", filepath.Join(t.TempDir(), "missing")))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want %q", call, err, says)
		}
	}
}

func TestAsAPluginOfKubectlTheHelpUsesThatName(t *testing.T) {
	defer func(name string) { os.Args[0] = name }(os.Args[0])
	os.Args[0] = "/usr/local/bin/kubectl-causeway"
	run := func(args ...string) string {
		var out bytes.Buffer
		cmd := command(&out)
		cmd.SetArgs(args)
		if err := cmd.Execute(); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if help := run("join", "--help"); strings.Contains(help, "causewayctl") || !strings.Contains(help, "kubectl causeway join FILE") {
		t.Errorf("the help is:\n%s", help)
	}
	if printed := run("version", "-o", "json"); !strings.Contains(printed, `"client"`) {
		t.Errorf("version printed %s", printed)
	}
}
