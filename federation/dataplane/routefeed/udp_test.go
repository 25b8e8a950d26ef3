package routefeed

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var checkoutUDP = federation.ServicePort{Service: checkout.Service, Port: checkout.Port, Protocol: federation.UDP}

// withUDP is wireTable with a UDP port of the same number as its TCP port.
func withUDP() table.Table {
	t := wireTable()
	t.Version.Sequence = 8
	t.Routes[checkoutUDP] = table.Route{Port: checkoutUDP, EgressPort: 20009}
	t.Served[checkoutUDP] = table.Served{Port: checkoutUDP, Endpoints: []string{"10.1.0.9:2053"}}
	return t
}

func withoutUDP(sequence uint64) table.Table {
	t := wireTable()
	t.Version.Sequence = sequence
	return t
}

// The full table's fixture has the UDP ports in fields of their own, as kept tables may.
func TestUDPEntriesAreReadInBothLayouts(t *testing.T) {
	for name, f := range map[string]struct {
		held *table.Table
		now  *pb.OperatorMessage
		want table.Table
	}{
		"operator-full-with-udp":           {nil, full(withUDP()), withUDP()},
		"operator-delta-adding-udp-port":   {new(withoutUDP(7)), delta(withoutUDP(7), withUDP()), withUDP()},
		"operator-delta-removing-udp-port": {new(withUDP()), delta(withUDP(), withoutUDP(9)), withoutUDP(9)},
	} {
		var stored pb.OperatorMessage
		fixture(t, name, f.now, &stored)
		for _, msg := range []*pb.OperatorMessage{&stored, f.now} {
			got, err := (&Client{}).next(f.held, msg)
			if d := cmp.Diff(f.want, got); err != nil || d != "" {
				t.Errorf("%s: %v\n%s", name, err, d)
			}
		}
	}
}

func TestAKeptTableHasItsUDPPorts(t *testing.T) {
	data, err := Encode(withUDP())
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(data)
	if d := cmp.Diff(withUDP(), got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestReportsOnUDPPortsTravelWithoutDrillsReadings(t *testing.T) {
	want := table.GatewayReport{
		FailedPorts: map[federation.ServicePort]string{checkoutUDP: "address already in use"},
		Uses:        map[federation.ServicePort]table.PortUse{checkout: {InFlight: 1}, checkoutUDP: {InFlight: 2}},
		Calls:       map[federation.ServicePort]table.PortCalls{checkout: {Outcomes: 3}, checkoutUDP: {Outcomes: 4}},
		Unsettled:   table.Unsettled{checkoutUDP: {"us-east": 1000}},
	}
	sent := want
	sent.Drills = []federation.DrillReading{{Service: checkoutUDP}}
	got, err := reportFromPB(reportToPB(sent))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}
