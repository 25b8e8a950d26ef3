package routefeed

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// openFeed opens a gateway's stream to a new server that has a table.
func openFeed(t *testing.T, deps ServerDeps) pb.RouteFeed_FeedClient {
	t.Helper()
	ca := identitytest.NewCA(t, "d")
	operator, gateway := ownID(identity.RoleOperator), ownID(identity.RoleGateway)
	deps.TLS, deps.Log, deps.OnGone = ca.Source(operator).ServerConfig(identity.Exactly(gateway)), discard, func(string) {}
	server := NewServer(deps)
	server.Publish(wireTable())
	conn, err := grpc.NewClient("passthrough:///"+serve(t, server), grpc.WithTransportCredentials(credentials.NewTLS(ca.Source(gateway).ClientConfig(identity.Exactly(operator), ""))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	feed, err := pb.NewRouteFeedClient(conn).Feed(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return feed
}

func TestAGatewayBelowTheLevelGetsNoTable(t *testing.T) {
	for name, level := range map[string]federation.Level{
		"this release":       federation.CurrentLevel,
		"the latest release": federation.MinLevel,
		"a lower level":      federation.MinLevel - 1,
		"no level":           0,
	} {
		reports := make(chan table.GatewayReport, 1)
		feed := openFeed(t, ServerDeps{OnReport: func(r table.GatewayReport) { reports <- r }})
		if err := feed.Send(&pb.GatewayMessage{Report: reportToPB(table.GatewayReport{Instance: "gw-0", Level: level})}); err != nil {
			t.Fatal(err)
		}
		switch _, err := feed.Recv(); {
		case level < federation.MinLevel:
			if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "causewayctl upgrade") || len(reports) > 0 {
				t.Errorf("%s: got %v and %d reports, want a refusal with the remedy", name, err, len(reports))
			}
		case err != nil:
			t.Errorf("%s: %v", name, err)
		default:
			if got := (<-reports).Level; got != level {
				t.Errorf("%s has the level %d", name, got)
			}
		}
	}
}
