package gossip

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// announces is the head of a stream that tells of so many members, and of so many bytes beside them.
func announces(members, state uint32) []byte {
	out := append([]byte{msgMembers, 0x83, 0xa5}, "Nodes\xce"...)
	out = append(binary.BigEndian.AppendUint32(out, members), "\xacUserStateLen\xce"...)
	return append(binary.BigEndian.AppendUint32(out, state), "\xa4Join\xc3"...)
}

// docs/design/guarantees.md, row 19: what a member claims costs it nothing, and would cost us gigabytes.
func TestWhatAMemberClaimsToSendMakesNoRoom(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	west := newSeat(t, ca, "us-west")
	federate(t, west)
	west.SetPeers(map[federation.ClusterName][]string{"eu-west": nil})
	mallory := newLiar(t, ca, "eu-west", "us-west")
	label := append([]byte{msgLabel, byte(len(testFed))}, testFed...)
	compound := func(parts ...[]byte) []byte {
		out := []byte{msgCompound, byte(len(parts))}
		for _, p := range parts {
			out = binary.BigEndian.AppendUint16(out, uint16(len(p))) //nolint:gosec // small
		}
		return append(out, bytes.Join(parts, nil)...)
	}
	packed := append([]byte{msgPacked}, bomb(t)...)
	packet := func(body []byte) []byte { return appendFrame(nil, framePacket, 0, append(bytes.Clone(label), body...)) }
	for name, c := range map[string]struct {
		kind   byte
		data   []byte
		reason string
	}{
		"a million members":             {kindStream, append(bytes.Clone(label), announces(1<<20, 0)...), refuseOversized},
		"a state of 20 MiB":             {kindStream, append(bytes.Clone(label), announces(1, 20<<20)...), refuseOversized},
		"a stream without a label":      {kindStream, announces(1<<20, 0), refuseOversized},
		"a packed stream":               {kindStream, append(bytes.Clone(label), packed...), refuseMalformed},
		"a message of 20 MiB":           {kindStream, append(bytes.Clone(label), "\x08\x81\xaaUserMsgLen\xce\x01\x40\x00\x00"...), refuseMalformed},
		"a packed packet":               {kindLink, packet(packed), refuseMalformed},
		"a packed one under a checksum": {kindLink, packet(append([]byte{msgChecksum, 0, 0, 0, 0}, packed...)), refuseMalformed},
		"a packed one in a compound":    {kindLink, packet(compound([]byte{8, 'x'}, packed)), refuseMalformed},
		"a compound in a compound":      {kindLink, packet(compound(compound(packed))), refuseMalformed},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		refused := west.refusals(t, c.reason)
		conn, err := mallory.dial(west.address, c.kind)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write(c.data) // it may be refused before all of it is written
		await(t, name+" to be refused", func() bool { return west.refusals(t, c.reason) > refused })
		_ = conn.Close()
		runtime.ReadMemStats(&after)
		if grew := after.TotalAlloc - before.TotalAlloc; grew > 16<<20 { // the test's own looks among them
			t.Errorf("%s: %d bytes were allocated", name, grew)
		}
	}
}

// memberlist writes how many members it knows in another form from 128 on.
func TestGuardPassesAnyNumberOfMembers(t *testing.T) {
	for _, n := range []int{0, 1, 127, 128, 250, 256, 40_000, 70_000} {
		var said bytes.Buffer
		said.WriteByte(msgMembers)
		// As memberlist's sendLocalState has it.
		if err := codec.NewEncoder(&said, &codec.MsgpackHandle{}).Encode(struct {
			Nodes        int
			UserStateLen int
			Join         bool
		}{n, 3, true}); err != nil {
			t.Fatal(err)
		}
		want := bytes.Clone(said.Bytes())
		here, there := net.Pipe()
		go func() { _, _ = there.Write(want); _ = there.Close() }()
		got, err := io.ReadAll(&guarded{Conn: here, members: n, refuse: func(reason string) { t.Error(reason) }})
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d members: %q, %v", n, got, err)
		}
	}
}

// What members send is read as it came, whatever pieces it came in.
func TestGuardPassesOnWhatMembersSend(t *testing.T) {
	label := append([]byte{msgLabel, 4}, "prod"...)
	for name, want := range map[string][]byte{
		"members":                      slices.Concat(label, announces(3, 3), []byte("and they")),
		"a ping of an earlier version": slices.Concat(label, []byte{msgPing}, []byte("and its fields")),
		"an error, which is an answer": slices.Concat([]byte{msgError}, []byte("and its text")),
	} {
		for _, size := range []int{1, 7, len(want)} {
			here, there := net.Pipe()
			go func() {
				for piece := range slices.Chunk(want, size) {
					_, _ = there.Write(piece)
				}
				_ = there.Close()
			}()
			_ = here.SetDeadline(time.Now().Add(time.Minute))
			got, err := io.ReadAll(&guarded{Conn: here, members: 3, refuse: func(reason string) { t.Error(reason) }})
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s in pieces of %d: %q, %v", name, size, got, err)
			}
		}
	}
	if unpacks([]byte{msgLabel, 200}) || unpacks(nil) || unpacks([]byte{msgCompound, 2, 0}) || unpacks([]byte{msgCompound, 1, 255, 255, msgPacked}) {
		t.Error("a packet that is cut short is memberlist's to refuse")
	}
}
