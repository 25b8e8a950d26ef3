package gateway_test

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// Whoever is connected would else keep for ever what nobody may open any more.
func TestConnectionsToAWithdrawnServiceEndAfterTheirDrain(t *testing.T) {
	t.Parallel()
	const drain = time.Second
	ca := identitytest.NewCA(t, domain)
	consumer := start(t, ca, "eu-west")
	east := startWith(t, ca, "us-east", func(c *gateway.Config) { c.ConnectionDrain = drain })
	link(t, consumer, east, east.address)
	egress := consumer.route(t, "us-east")
	endpoints := endpoint(t, named("east"))
	east.serve(t, endpoints)
	consumer.up(t, 1)
	c := open(t, egress)
	if _, err := talk(c); err != nil {
		t.Fatal(err)
	}
	withdraw := func() { east.publish(t, func(x *table.Table) { delete(x.Served, port) }) }
	withdraw()
	east.serve(t, endpoints) // back in time
	began := time.Now()
	withdraw()
	if _, err := io.ReadFull(c, make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection goes on")
	}
	if took := time.Since(began); took < drain {
		t.Errorf("it is cut after %s, want %s", took, drain)
	}
}
