package tunnel

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// script is what a dialer sends.
type script []byte

func newScript() script {
	return AppendFrame(nil, TypeHello, 0, Hello{Version: Version, Instance: "gw", Cluster: "peer", Level: federation.CurrentLevel}.Append(nil))
}

func (s script) frame(t Type, id uint32, payload []byte) script {
	return AppendFrame(s, t, id, payload)
}
func (s script) open(id uint32) script        { return s.frame(TypeOpen, id, plainOpen.Append(nil)) }
func (s script) count(t Type, n int64) script { return appendCount(s, t, 1, n) }

// play sends a script to an acceptor, lets that do all it can, and hangs up. It returns why the tunnel
// has ended, and fails if any memory is left promised. The peer reads if reads is set.
func play(t *testing.T, s script, reads bool, onOpen func(*Incoming)) (cause error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		budget := newBudget()
		tun := New(near, Config{Instance: "gw", Cluster: "us", Peer: "peer", Budget: budget}, Hooks{OnOpen: onOpen}, func() time.Duration { return time.Second })
		var work sync.WaitGroup
		work.Go(func() { cause = tun.Run(t.Context()) })
		if reads {
			work.Go(func() { _, _ = io.Copy(io.Discard, far) })
		}
		_, _ = far.Write(s)
		synctest.Wait()
		_ = far.Close()
		work.Wait()
		if budget.Promised() != 0 || budget.Lent() != 0 {
			t.Errorf("%d bytes are still promised, %d lent", budget.Promised(), budget.Lent())
		}
	})
	return cause
}

func neverAnswer(in *Incoming) { <-in.Done() }

func TestAPeerThatBreaksTheRulesLosesItsTunnel(t *testing.T) {
	endless, pings := newScript(), newScript()
	for n := range uint32(MaxStreams + 1) {
		endless = endless.open(2*n + 1)
	}
	// The write that blocks may have taken a whole backlog out of the queue.
	for range 2 * maxSharedBacklog / pongLen {
		pings = pings.frame(TypePing, 0, appendClock(nil, 1))
	}
	one := func() script { return newScript().open(1) }
	for name, c := range map[string]struct {
		script script
		want   error
	}{
		"exceeds its credit":          {one().frame(TypeData, 1, make([]byte, mux.BaseWindow)).frame(TypeData, 1, []byte{0}), errProtocol},
		"reuses a number":             {one().open(1), errProtocol},
		"reuses that of an ended one": {one().frame(TypeReset, 1, nil).open(1), errProtocol},
		"uses one of our numbers":     {newScript().open(2), errProtocol},
		"uses number 0":               {newScript().open(0), errProtocol},
		"opens without end":           {endless, errProtocol},
		"sends on no stream":          {newScript().frame(TypeData, 7, []byte{0}), errProtocol},
		"sends after its FIN":         {one().frame(TypeFin, 1, nil).frame(TypeData, 1, []byte{0}), errProtocol},
		"answers its own OPEN":        {one().frame(TypeOpened, 1, nil), errProtocol},
		"grants without end":          {one().count(TypeCredit, maxCredit), errProtocol},
		"gives back what it has not":  {one().count(TypeRelease, 1), errProtocol},
		"cuts a count short":          {one().frame(TypeCredit, 1, []byte{1}), ErrBadFrame},
		"asks and does not read":      {pings, errFlooded},
	} {
		if got := play(t, c.script, !errors.Is(c.want, errFlooded), neverAnswer); !errors.Is(got, c.want) {
			t.Errorf("%s: the tunnel ends with %v, want %v", name, got, c.want)
		}
	}
}

// Each OPEN costs a goroutine until its endpoint has been dialled, whether it has been reset or not.
func TestAPeerThatOpensAndResetsWithoutEndLosesItsTunnel(t *testing.T) {
	s := newScript()
	for n := range uint32(2*MaxStreams + 1) {
		s = s.open(2*n+1).frame(TypeReset, 2*n+1, nil)
	}
	if got := play(t, s, true, func(in *Incoming) { <-in.Tunnel().Done() }); !errors.Is(got, errProtocol) {
		t.Errorf("the tunnel ends with %v", got)
	}
}

func TestFramesOfAStreamThatHasEndedAreSkipped(t *testing.T) {
	s := newScript().open(1).frame(TypeReset, 1, nil).frame(TypeData, 1, []byte{0}).count(TypeCredit, 5).frame(TypeFin, 1, nil).frame(TypeReset, 1, nil)
	if got := play(t, s, true, neverAnswer); !errors.Is(got, io.EOF) {
		t.Errorf("the tunnel ends with %v", got)
	}
}

// arrival is what a stream's reader has got, and how that ended.
type arrival struct {
	got []byte
	err error
}

func TestATunnelThatIsCutAtAnyByteEndsNoStreamShort(t *testing.T) {
	want := map[uint32][]byte{1: []byte("first stream, in two frames"), 3: []byte("second"), 5: {}}
	whole := newScript().open(1).frame(TypeData, 1, want[1][:9]).open(3).open(5).frame(TypeFin, 5, nil).frame(TypeData, 3, want[3]).
		frame(TypeData, 1, want[1][9:]).frame(TypeFin, 3, nil).frame(TypeFin, 1, nil)
	for cut := range len(whole) + 1 {
		var mu sync.Mutex
		arrived := map[uint32]arrival{}
		_ = play(t, whole[:cut], true, func(in *Incoming) {
			a := arrival{err: in.Accept(0)}
			if c, err := in.Conn(); err == nil {
				a.got, a.err = io.ReadAll(c)
			} else {
				a.err = err
			}
			mu.Lock()
			arrived[in.id] = a
			mu.Unlock()
			<-in.Done()
		})
		for id, a := range arrived {
			if !bytes.HasPrefix(want[id], a.got) || a.err == nil && len(a.got) != len(want[id]) || a.err != nil && cut == len(whole) {
				t.Errorf("cut at %d of %d: stream %d has brought %q, error %v", cut, len(whole), id, a.got, a.err)
			}
		}
		if cut == len(whole) && len(arrived) != len(want) {
			t.Errorf("%d streams have arrived", len(arrived))
		}
	}
}

// Whatever follows a peer's HELLO, the tunnel ends when its connection does, and leaves no goroutine and no credit.
func FuzzSharedTunnel(f *testing.F) {
	var none script
	f.Add([]byte(none.open(1).frame(TypeData, 1, []byte("hello")).frame(TypeBlocked, 1, nil).count(TypeCredit, 9).frame(TypeFin, 1, nil)))
	f.Add([]byte(none.open(1).open(3).count(TypeRelease, 1).frame(TypeReset, 3, nil)))
	f.Add([]byte(none.frame(TypePing, 0, appendClock(nil, 1)).open(5).frame(TypeGoAway, 0, nil).frame(TypeDrain, 0, nil)))
	f.Fuzz(func(t *testing.T, frames []byte) {
		cause := play(t, append(newScript(), frames...), true, func(in *Incoming) {
			if in.id%3 != 0 && in.Accept(0) == nil {
				_, _ = in.Relay(newMirror())
			}
		})
		if cause == nil {
			t.Error("the tunnel has ended without a cause")
		}
	})
}
