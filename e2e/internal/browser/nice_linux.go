package browser

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// NewNice is New for a test that measures times meanwhile: Chromium's processes give way to all others.
func NewNice(t *testing.T) *Page {
	t.Helper()
	nice, err := exec.LookPath("nice")
	if err != nil {
		t.Fatal(err)
	}
	return start(t, chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.Path, cmd.Args, cmd.SysProcAttr = nice, append([]string{nice}, cmd.Args...), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}))
}
