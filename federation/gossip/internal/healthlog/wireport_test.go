package healthlog

import (
	"bytes"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

// Peers accept a batch only in this order of items.
func TestUDPRecordTravelsAsThatOfAnotherService(t *testing.T) {
	record := func(name string, number uint16, protocol federation.Protocol, ready uint32) Item {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: "kube", Name: name}, Port: number, Protocol: protocol}
		return Item{Port: port, Health: federation.Health{Ready: ready, Total: 9}}
	}
	released := []Item{record("dns", 53, "", 1), record("dns", 9153, "", 2), record("dns-b", 53, "", 3), record("dns/UDP", 53, "", 4), record("dns2", 53, "", 5)}
	want := slices.Clone(released)
	want[3] = record("dns", 53, federation.UDP, 4)

	version := federation.Version{Epoch: 1, Sequence: 1}
	ours := Batch{Version: version, Items: slices.Clone(want)}
	slices.Reverse(ours.Items)
	SortItems(ours.Items)
	if !slices.IsSortedFunc(released, func(a, b Item) int { return a.Port.Compare(b.Port) }) ||
		!bytes.Equal(ours.Encode(), Batch{Version: version, Items: released}.Encode()) {
		t.Error("the payload is not one that the release could have written")
	}
	read, err := DecodeBatch(ours.Encode(), len(want))
	if d := cmp.Diff(want, slices.Collect(read.all())); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestUDPPortsAreLeftOutBeforeTCPPorts(t *testing.T) {
	udp := federation.ServicePort{Service: federation.ServiceName{Namespace: "a", Name: "a"}, Port: 53, Protocol: federation.UDP}
	tcp := federation.ServicePort{Service: federation.ServiceName{Namespace: "z", Name: "z"}, Port: 80}
	_, omitted := (&Writer{}).choose(map[federation.ServicePort]federation.Health{udp: {}, tcp: {}}, 1)
	if !slices.Equal(omitted, []federation.ServicePort{udp}) {
		t.Errorf("left out: %v", omitted)
	}
}
