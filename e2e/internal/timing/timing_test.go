package timing

import (
	"os/exec"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

// hack/scripttest tries Missed, together with the script that reads its list.
func TestTheMeterSeesAStoppedProcess(t *testing.T) {
	m, began := Start(t), time.Now()
	polltest.Await(t, "a stall", func() bool {
		if err := exec.Command("sh", "-c", "kill -STOP $PPID; sleep 0.3; kill -CONT $PPID").Run(); err != nil {
			t.Fatal(err)
		}
		return m.Stall(began) > 250*time.Millisecond
	})
	if got := m.Stall(time.Now().Add(time.Hour)); got != 0 {
		t.Errorf("an earlier stall of %s counts", got)
	}
}
