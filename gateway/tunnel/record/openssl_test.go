package record

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// opensslKey writes a pre-shared key that allows early data, as OpenSSL keeps a session.
func opensslKey(t *testing.T, psk []byte, protocol string) (file string) {
	t.Helper()
	der, err := asn1.Marshal(struct {
		Format, Version int
		Suite, ID, Key  []byte
		Timeout         int    `asn1:"explicit,tag:2"`
		MaxEarlyData    int    `asn1:"explicit,tag:15"`
		Protocol        []byte `asn1:"explicit,tag:16"`
	}{1, tls.VersionTLS13, u16(int(tls.TLS_AES_128_GCM_SHA256)), nil, psk, 3600, maxPlain, []byte(protocol)})
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "psk.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "SSL SESSION PARAMETERS", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Both ends of ours share one key schedule, so that only another implementation can show that it is TLS 1.3's.
func TestOpenSSLResumesWithUs(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	const number = 0x3131313131313131 // the identity is an argument: no byte of it may be 0
	s := &Session{material: (*exported)([]byte(strings.Repeat("session!", 6))), state: &tls.ConnectionState{NegotiatedProtocol: "test"}, last: number - 1}
	id := s.ID()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "openssl", "s_server", "-accept", "127.0.0.1:0", "-tls1_3", "-nocert", "-allow_no_dhe_kex", "-no_middlebox", "-early_data", "-alpn", "test",
		"-psk_identity", string(binary.BigEndian.AppendUint64(id[:], number)), "-psk_session", opensslKey(t, s.key(number), "test"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	typed, err := cmd.StdinPipe()
	must(err)
	printed, err := cmd.StdoutPipe()
	must(err)
	cmd.Stderr = t.Output()
	must(cmd.Start())
	defer func() { cancel(); _ = cmd.Wait() }()
	lines := bufio.NewScanner(printed)
	prints := func(prefix string) string {
		t.Helper()
		for lines.Scan() {
			if rest, ok := strings.CutPrefix(lines.Text(), prefix); ok {
				return rest
			}
		}
		t.Fatalf("OpenSSL has not said %q", prefix)
		return ""
	}

	raw, err := net.Dial("tcp", prints("ACCEPT "))
	must(err)
	defer func() { _ = raw.Close() }()
	c, err := s.Resume(raw, admitting(nil))
	must(err)
	_, err = io.WriteString(c, "said early\n")
	must(err)
	for c.resumption != nil { // it says nothing of its own before our Finished
		must(c.fill())
		_, err = c.decrypt()
		must(err)
	}
	_, err = io.WriteString(c, "said late\n")
	must(err)
	prints("said early")
	prints("said late")
	_, err = io.WriteString(typed, "answer\n")
	must(err)
	if got, err := bufio.NewReader(c).ReadString('\n'); got != "answer\n" {
		t.Errorf("it answers %q, %v", got, err)
	}
}
