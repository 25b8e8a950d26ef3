//go:build bench

package gatewaybench

import (
	"encoding/xml"
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var h2spec = flag.String("h2spec", "", "the h2spec program, which `make h2spec` builds")

// TestH2Spec runs h2spec's cases, the strict ones too, against a pair of gateways. One must fail: a client with a
// bad preface is carried as plain TCP, so the answer is the pod's.
func TestH2Spec(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	w.endpoint = w.messageServer()
	host, port, _ := net.SplitHostPort(w.httpGateways(http2).address)
	file := filepath.Join(t.TempDir(), "report.xml")
	said, err := exec.CommandContext(t.Context(), *h2spec, "--host", host, "--port", port, "--path", "/?5", "--strict", "--junit-report", file).CombinedOutput()
	data, readErr := os.ReadFile(file)
	var report struct {
		Cases []struct {
			Name    string    `xml:"classname,attr"`
			Skipped *struct{} `xml:"skipped"`
			Failure *string   `xml:"failure"`
			Error   *string   `xml:"error"`
		} `xml:"testsuite>testcase"`
	}
	if readErr != nil || xml.Unmarshal(data, &report) != nil || len(report.Cases) < 140 {
		t.Fatalf("h2spec has reported %d cases: %v, %v\n%s", len(report.Cases), err, readErr, said)
	}
	passed := 0
	for _, c := range report.Cases {
		switch {
		case c.Skipped == nil && c.Failure == nil && c.Error == nil:
			passed++
		case !strings.Contains(c.Name, "invalid connection preface"):
			t.Errorf("not passed: %s", c.Name)
		}
	}
	if _, failures, _ := strings.Cut(string(said), "Failures:"); t.Failed() {
		t.Log(failures)
	}
	t.Logf("%d of %d cases pass", passed, len(report.Cases))
}
