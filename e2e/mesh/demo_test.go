package mesh_test

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/guide"
)

// TestDemo lets the demo play to its end, and then runs each command that it suggests, with the samples unchanged.
func TestDemo(t *testing.T) {
	besideOthers(t)
	terminal := guide.Reader{Dir: "../..", Timeout: 3 * time.Minute, Env: []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}, Start: (*exec.Cmd).Start}
	samples := 0
	for line := range strings.Lines(playDemo(t)) {
		command, indented := strings.CutPrefix(line, "  ")
		sample := strings.Contains(line, "config/samples/")
		if !indented {
			if sample {
				t.Errorf("the demo suggests a sample without a command: %s", line)
			}
			continue
		}
		printed, err := terminal.Run(t.Context(), guide.Block{Text: command})
		noError(t, err)
		t.Logf("$ %s%s", command, printed)
		if sample {
			if samples++; !strings.Contains(printed, "Passed") {
				t.Error("the drill has not passed")
			}
		}
	}
	if samples == 0 {
		t.Error("the demo suggests no sample")
	}
}

// playDemo returns the demo's suggestions. Its clusters stay up until the test ends.
func playDemo(t *testing.T) string {
	t.Helper()
	bin := findBin(t)
	demo := exec.Command(filepath.Join(bin, "causeway-demo"), "--out", filepath.Join(t.TempDir(), "out"))
	demo.Env = []string{"CAUSEWAY_BIN=" + bin, "PATH=" + os.Getenv("PATH"), "KUBEBUILDER_ASSETS=" + os.Getenv("KUBEBUILDER_ASSETS")}
	demo.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	out, err := demo.StdoutPipe()
	noError(t, err)
	demo.Stderr = demo.Stdout
	runtime.LockOSThread() // Pdeathsig fires when the thread that forked ends
	noError(t, demo.Start())
	t.Cleanup(func() {
		_ = demo.Process.Signal(os.Interrupt)
		if err := demo.Wait(); err != nil {
			t.Errorf("the demo ended with %v", err)
		}
	})
	var printed strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), "Kill any process"); {
		printed.WriteString(lines.Text() + "\n")
	}
	acts, suggestions, found := strings.Cut(printed.String(), "Look around in another terminal:")
	if t.Log(acts); !found {
		t.Fatal("the demo ended before its suggestions")
	}
	return suggestions
}
