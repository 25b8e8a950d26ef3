package sever

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// working are the means that this process may use. Which of the kernel's are among them depends on
// its version and on the test's privileges.
func working(t *testing.T) []federation.FaultMeans {
	t.Helper()
	return slices.DeleteFunc(federation.DropMeans(), func(means federation.FaultMeans) bool {
		err := try(means)
		if err != nil {
			t.Logf("%s does not work here: %v", means, err)
		}
		return err != nil
	})
}

// connect returns the two ends of a connection to a listener at address, dialled at host.
func connect(t *testing.T, address, host string) (sender net.Conn, receiver *heldConn) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		testneed.Require(t, testneed.IPv6())
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	if sender, err = net.Dial("tcp", net.JoinHostPort(host, port)); err != nil {
		t.Fatal(err)
	}
	accepted, err := listener.(*net.TCPListener).AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	receiver = &heldConn{TCPConn: accepted}
	t.Cleanup(func() { _, _ = sender.Close(), receiver.Close() })
	return sender, receiver
}

func TestEveryMeansSilencesAConnectionAndLosesNoByte(t *testing.T) {
	for _, means := range working(t) {
		for _, ends := range [][2]string{{"127.0.0.1:0", "127.0.0.1"}, {"[::1]:0", "::1"}, {":0", "127.0.0.1"}} {
			t.Run(string(means)+" at "+ends[0], func(t *testing.T) {
				sender, receiver := connect(t, ends[0], ends[1])
				dropper := NewDropper(receiver, means)
				if err := dropper.Set(All, 0); err != nil {
					t.Fatal(err)
				}
				if _, err := io.WriteString(sender, "hello"); errors.Join(err, sender.Close()) != nil {
					t.Fatal(err)
				}
				for range 2 { // neither the bytes nor the end behind them
					_ = receiver.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
					if n, err := receiver.Read(make([]byte, 8)); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
						t.Fatalf("read %d bytes, error %v", n, err)
					}
				}
				if err := errors.Join(dropper.Set(0, 0), receiver.SetReadDeadline(time.Now().Add(20*time.Second))); err != nil {
					t.Fatal(err)
				}
				var got strings.Builder
				if _, err := io.Copy(&got, receiver); err != nil || got.String() != "hello" {
					t.Errorf("afterwards it read %q, error %v", got.String(), err)
				}
			})
		}
	}
}

func TestCloseEndsAHeldRead(t *testing.T) {
	sender, receiver := connect(t, "127.0.0.1:0", "127.0.0.1")
	receiver.Hold(true)
	if _, err := sender.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { _, err := receiver.Read(make([]byte, 1)); ended <- err }()
	_ = receiver.Close()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the read ends with %v", err)
	}
}

func TestAPartialLossIsOnForItsShareOfTheTime(t *testing.T) {
	_, receiver := connect(t, "127.0.0.1:0", "127.0.0.1")
	dropper := NewDropper(receiver, federation.MeansHeldBytes)
	if err := dropper.Set(300, 0); err != nil {
		t.Fatal(err)
	}
	const ticks = 200_000 // 10,000 slices: the share's standard deviation is 0.5 %
	held := 0
	for n := range time.Duration(ticks) {
		if err := dropper.Tick(n * 10 * time.Millisecond); err != nil {
			t.Fatal(err)
		}
		if receiver.held {
			held++
		}
	}
	if held < ticks*27/100 || held > ticks*33/100 {
		t.Errorf("held at %d of %d ticks, want 30 %%", held, ticks)
	}
	if err := dropper.Set(0, 0); err != nil || receiver.held {
		t.Errorf("still held after the loss has ended; error %v", err)
	}
}

func TestChooseTakesTheMostFaithfulOfThoseAllowed(t *testing.T) {
	reversed := federation.DropMeans()
	slices.Reverse(reversed)
	if got, err := Choose(reversed); got != working(t)[0] || err != nil {
		t.Errorf("it chooses %q, error %v; want %q", got, err, working(t)[0])
	}
	_, err := Choose(nil)
	if err == nil || !strings.Contains(err.Error(), "MinTTL: not allowed") || !strings.Contains(err.Error(), MeansVariable) {
		t.Errorf("without any means: %v", err)
	}
}

func TestParseMeans(t *testing.T) {
	for text, want := range map[string][]federation.FaultMeans{
		"":                  federation.DropMeans(),
		"None":              {},
		"HeldBytes, MinTTL": {federation.MeansHeldBytes, federation.MeansMinTTL},
	} {
		if got, err := ParseMeans(text); err != nil || got == nil || !slices.Equal(got, want) {
			t.Errorf("%q gives %q, error %v", text, got, err)
		}
	}
	for _, text := range []string{"minttl", "MinTTL,", "None,MinTTL", "InProcess", strings.Repeat("x", 1<<16)} {
		if _, err := ParseMeans(text); err == nil || !strings.Contains(err.Error(), "list some of") || len(err.Error()) > 200 {
			t.Errorf("%.20q gives the error %.300v", text, err)
		}
	}
}

func TestALineSaysWhyItsBlackHoleIsNotInForce(t *testing.T) {
	cause := errors.New("no means")
	line := NewLine(func() (federation.FaultMeans, error) { return "", cause })
	if _, err := line.Means(federation.FaultBlackHole); !errors.Is(err, cause) {
		t.Errorf("a black hole: %v", err)
	}
	if means, err := line.Means(federation.FaultRefuse); means != federation.MeansInProcess || err != nil {
		t.Errorf("a refusal: %q, %v", means, err)
	}
}
