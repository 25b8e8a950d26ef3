package routefeed

import (
	"os"
	"os/exec"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestTheFeedTakesNoProxy(t *testing.T) {
	const proxy = "http://127.0.0.1:0" // nothing can listen there
	// A process reads its proxy settings only once.
	if os.Getenv("HTTPS_PROXY") != proxy {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$") //nolint:gosec // this test
		again.Env = []string{"HTTPS_PROXY=" + proxy}
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	tables := make(chan table.Table, 10)
	// No proxy is used for 127.0.0.1. 0.0.0.0 leads to the same place, and has no such exception.
	serveLaterAs(t, "0.0.0.0", &laterFeeder{messages: []*pb.OperatorMessage{full(wireTable())}}, ClientDeps{
		Report: func() table.GatewayReport {
			return table.GatewayReport{Instance: "gw-0", Level: federation.CurrentLevel}
		},
		Apply: func(tbl table.Table) { tables <- tbl },
	})
	polltest.Await(t, "a table", func() bool { return len(tables) > 0 })
}
