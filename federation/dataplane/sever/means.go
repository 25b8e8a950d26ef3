package sever

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// MeansVariable is the environment variable that restricts the means of a gateway or an operator.
const MeansVariable = "CAUSEWAY_FAULT_MEANS"

// ParseMeans reads a comma-separated list of federation.DropMeans. An empty text allows all of
// them, and "None" allows none.
func ParseMeans(text string) ([]federation.FaultMeans, error) {
	switch strings.TrimSpace(text) {
	case "":
		return federation.DropMeans(), nil
	case "None":
		return []federation.FaultMeans{}, nil
	}
	var allowed []federation.FaultMeans
	for name := range strings.SplitSeq(text, ",") {
		means := federation.FaultMeans(strings.TrimSpace(name))
		if !slices.Contains(federation.DropMeans(), means) {
			return nil, fmt.Errorf("%s: unknown means %.40q: list some of SocketFilter, MinTTL and HeldBytes, or write None", MeansVariable, means)
		}
		allowed = append(allowed, means)
	}
	return allowed, nil
}

// Choose returns the most faithful of the allowed means that works in this process. It tries the
// kernel's means on a loopback connection, which takes some tens of milliseconds: a sandbox may
// accept a socket option and ignore it. The error names the cause for each means.
func Choose(allowed []federation.FaultMeans) (federation.FaultMeans, error) {
	var causes []string
	for _, means := range federation.DropMeans() {
		err := errNotAllowed
		if slices.Contains(allowed, means) {
			err = try(means)
		}
		if err == nil {
			return means, nil
		}
		causes = append(causes, fmt.Sprintf("%s: %v", means, err))
	}
	return "", fmt.Errorf("%s; allow HeldBytes in the chart's drills.faultMeans (%s)", strings.Join(causes, "; "), MeansVariable)
}

var (
	errNotAllowed = errors.New("not allowed")
	errNoEffect   = errors.New("the kernel accepts it and drops nothing")
)

const (
	// trialTimeout bounds each step of a trial that should succeed.
	trialTimeout = 2 * time.Second
	// trialSilence is how long a byte must stay away on loopback to count as dropped.
	trialSilence = 20 * time.Millisecond
)

// try returns nil if a means drops traffic here, and can be undone.
func try(means federation.FaultMeans) error {
	if means == federation.MeansHeldBytes {
		return nil // it asks nothing of the kernel
	}
	sender, receiver, err := loopbackPair()
	if err != nil {
		return fmt.Errorf("no loopback connection to try it on: %w", err)
	}
	defer reset(sender)
	defer reset(receiver)
	dropper := NewDropper(receiver, means)
	if err := errors.Join(dropper.Set(All, 0), dropper.Set(0, 0)); err != nil {
		return err
	}
	if err := pass(sender, receiver, trialTimeout); err != nil {
		return fmt.Errorf("it cannot be undone: %w", err)
	}
	if err := dropper.Set(All, 0); err != nil {
		return err
	}
	// Twice, because a process that is not scheduled in time misses its deadline without reading.
	for range 2 {
		switch err := pass(sender, receiver, trialSilence); {
		case err == nil:
			return errNoEffect
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
	}
	return nil
}

// pass sends one byte and waits for one.
func pass(sender, receiver *net.TCPConn, timeout time.Duration) error {
	if _, err := sender.Write([]byte{0}); err != nil {
		return err
	}
	if err := receiver.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := receiver.Read(make([]byte, 1))
	return err
}

func loopbackPair() (dialed, accepted *net.TCPConn, err error) {
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = listener.Close() }()
	if err := listener.SetDeadline(time.Now().Add(trialTimeout)); err != nil {
		return nil, nil, err
	}
	conn, err := (&net.Dialer{Timeout: trialTimeout}).Dial("tcp4", listener.Addr().String())
	if err != nil {
		return nil, nil, err
	}
	if accepted, err = listener.AcceptTCP(); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return conn.(*net.TCPConn), accepted, nil //nolint:errcheck // "tcp4" gives no other
}

// reset closes a connection so that nothing of it stays in the kernel.
func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	_ = c.Close()
}
