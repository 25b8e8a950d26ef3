package upstream

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// opened returns a stream to a peer gateway that does with the frames after OPEN as answer
// says, until answer returns false: then it hangs up.
func opened(t *testing.T, answer func(c net.Conn, f frame) bool) *tunnel.Stream {
	t.Helper()
	near, far := net.Pipe()
	start := time.Now()
	tun := tunnel.New(near, tunnel.Config{Dialer: true, Instance: "gw", Cluster: "self", Peer: "a"}, tunnel.Hooks{},
		func() time.Duration { return time.Since(start) })
	go func() {
		defer func() { _ = far.Close() }()
		send(far, tunnel.TypeHello, 0, tunnel.Hello{Version: tunnel.Version, Instance: "gw", Cluster: "a", Level: federation.CurrentLevel}.Append(nil))
		for {
			if f, err := read(far); err != nil || !answer(far, f) {
				return
			}
		}
	}()
	go func() { _ = tun.Run(t.Context()) }()
	s, err := tun.Open(tunnel.Open{Port: federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}, Budget: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Abort)
	return s
}

func awaitAnswer(t *testing.T, s *tunnel.Stream, timeout time.Duration) error {
	up := Conn{Stream: s, timeout: timeout, search: &Search{Connector: &Connector{}}}
	_, err := up.await(t.Context(), nil)
	return err
}

type frame struct {
	tunnel.Header
	payload []byte
}

func read(c net.Conn) (frame, error) {
	var head [tunnel.HeaderLen]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return frame{}, err
	}
	h, err := tunnel.ParseHeader(head)
	if err != nil {
		return frame{}, err
	}
	f := frame{h, make([]byte, h.Length)}
	_, err = io.ReadFull(c, f.payload)
	return f, err
}

func send(c net.Conn, t tunnel.Type, stream uint32, payload []byte) {
	_, _ = c.Write(tunnel.AppendFrame(nil, t, stream, payload)) // the egress may have gone
}

func pongs(c net.Conn, f frame) bool {
	if f.Type == tunnel.TypePing {
		send(c, tunnel.TypePong, 0, append(f.payload, f.payload...))
	}
	return true
}

// A connection that has died, or a gateway that does not come to it, is no failure of the
// service behind it, however lively the path is: else a region that comes back is held back
// for what its way did.
func TestSilenceIsTheServicesOnlyOnceItsGatewayHasReadTheOpen(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(net.Conn, frame) bool
		want   resilience.Verdict
	}{
		"the connection is dead":    {func(net.Conn, frame) bool { return true }, resilience.Nobodys},
		"only the service is mute":  {pongs, resilience.Services},
		"the gateway has hung up":   {func(_ net.Conn, f frame) bool { return f.Type != tunnel.TypeOpen }, resilience.Nobodys},
		"the gateway has no target": {refuses, resilience.Services},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := awaitAnswer(t, opened(t, c.answer), time.Second)
				if err == nil {
					t.Fatal("nobody has accepted it")
				}
				if got := blame(t.Context(), balance.Candidate{Cluster: "a"}, err); got != c.want {
					t.Errorf("verdict %d on %q, want %d", got, err, c.want)
				}
			})
		})
	}
}

// Else traffic goes abroad for as long as the service at home has to prove itself again.
func TestWhatWeLackIsNoFailureOfOurOwnService(t *testing.T) {
	for err, want := range map[error]resilience.Verdict{
		ErrNoCapacity: resilience.Nobodys, &net.OpError{Op: "dial", Err: os.NewSyscallError("socket", syscall.EMFILE)}: resilience.Nobodys,
		endpoint.ErrNone: resilience.Services, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}: resilience.Services,
	} {
		if got := blame(t.Context(), balance.Candidate{Cluster: "self", Local: true}, err); got != want {
			t.Errorf("verdict %d on %q, want %d", got, err, want)
		}
	}
}

// The timeout with a gateway holds for all its services: one that is mute must not raise it.
func TestAMuteServiceDoesNotMakeItsGatewayLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for late, answer := range map[bool]func(net.Conn, frame) bool{false: pongs, true: func(net.Conn, frame) bool { return true }} {
			err := awaitAnswer(t, opened(t, answer), time.Second)
			if err == nil || gatewayLate(err) != late {
				t.Errorf("%v: the gateway is late %t, want %t", err, !late, late)
			}
		}
	})
}

func refuses(c net.Conn, f frame) bool {
	if f.Type == tunnel.TypeOpen {
		send(c, tunnel.TypeNack, f.Stream, []byte{byte(tunnel.NoEndpoint)})
	}
	return true
}

// A gateway that dies takes its requests along; its service goes on behind the other ones.
func TestARequestThatItsTunnelTookAlongIsNotTheServicesFailure(t *testing.T) {
	breaks := func(how func(net.Conn, frame) bool) func(net.Conn, frame) bool {
		return func(c net.Conn, f frame) bool {
			if f.Type != tunnel.TypeOpen {
				return true
			}
			send(c, tunnel.TypeOpened, f.Stream, nil)
			return how(c, f)
		}
	}
	for name, c := range map[string]struct {
		how func(net.Conn, frame) bool
		cut bool
	}{
		"the tunnel ends": {func(net.Conn, frame) bool { return false }, true},
		"the service resets": {func(c net.Conn, f frame) bool {
			send(c, tunnel.TypeReset, f.Stream, nil)
			return true
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := opened(t, breaks(c.how))
				<-s.Done()
				if got := forward.CutOff(s); got != c.cut {
					t.Errorf("cut off is %t after %v", got, s.Cut())
				}
			})
		})
	}
}

func TestABurstsExtraTimeIsForABusyGatewayNotForAMuteService(t *testing.T) {
	const timeout = 100 * time.Millisecond // of a budget of a minute
	for name, c := range map[string]struct {
		answer func(net.Conn, frame) bool
		want   time.Duration
	}{
		"the gateway has not come to it": {func(net.Conn, frame) bool { return true }, time.Minute},
		"the gateway has read it":        {pongs, 2 * timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := opened(t, c.answer), time.Now()
			if err := awaitAnswer(t, s, timeout); !errors.Is(err, ErrNoAnswer) || time.Since(began) != c.want {
				t.Errorf("%s: %v after %s, want %s", name, err, time.Since(began), c.want)
			}
		})
	}
}

func TestAnAnswerThatIsThereAtTheTimeoutCounts(t *testing.T) {
	s := opened(t, func(c net.Conn, f frame) bool {
		if f.Type == tunnel.TypeOpen {
			send(c, tunnel.TypeOpened, f.Stream, nil)
		}
		return true
	})
	<-s.Opened()
	for range 64 { // Go selects at random
		if err := awaitAnswer(t, s, 0); err != nil {
			t.Fatal(err)
		}
	}
}
