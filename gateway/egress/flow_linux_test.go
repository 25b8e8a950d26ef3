package egress

import (
	"math"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAClientThatHasComeHomeIsNotSlowedDownAnyMore(t *testing.T) {
	here, there := says(t, "here", nil), says(t, strings.Repeat("there", 1<<17), nil)
	r := newRig(t, table.Route{AppProtocol: "http", Rule: narrow}, []string{here}, &far{name: "a", endpoint: there})
	r.swap()
	c := browser(t, false)
	paced := func() bool {
		ask(t, c, http.MethodGet, "http://"+r.address, "")
		r.egress.mu.Lock()
		defer r.egress.mu.Unlock()
		for c := range r.egress.clients {
			raw, err := c.(syscall.Conn).SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			var rate uint64
			if failed := raw.Control(func(fd uintptr) {
				rate, err = unix.GetsockoptUint64(int(fd), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE)
			}); failed != nil || err != nil {
				t.Fatal(failed, err)
			}
			return rate != math.MaxUint64 && rate != math.MaxInt64
		}
		return false
	}
	eventually(t, "bound for a copy over a narrow way", paced)
	r.swap()
	eventually(t, "end of that bound", func() bool { return !paced() })
}
