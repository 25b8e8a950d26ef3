package httpproxy

import (
	"encoding/binary"
	"errors"
	"syscall"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Err is what has ended the try before the end of its response; nil if nothing has.
func (t *Try) Err() error { return t.seen.err }

// Failure says what the pod has done wrong so far. It is zero if that is nothing, or not known.
func (t *Try) Failure() table.Failure {
	err := t.seen.err
	_, malformed := errors.AsType[MalformedError](err)
	_, reset := errors.AsType[http2.StreamError](err)
	reset = reset || errors.Is(err, errClosed) || errors.Is(err, ErrStale) || errors.Is(err, syscall.EPIPE) || errors.Is(err, tunnel.ErrReset)
	switch class := t.seen.class(); {
	case class.Outcome == degraded.Failed:
		return table.Failure{Kind: table.ErrorStatus, Status: class.Reported(t.seen.status)}
	case malformed:
		return table.Failure{Kind: table.ErrorNotHTTP}
	case reset && t.seen.status == 0:
		return table.Failure{Kind: table.ErrorReset}
	case reset:
		return table.Failure{Kind: table.ErrorBrokenOff}
	}
	return table.Failure{}
}

// PodNote is what the gateway that has picked a pod tells the caller's gateway for its diagnoses. The zero value is nothing.
type PodNote struct {
	// Port is the one on which the pod was dialed.
	Port     uint16
	Outliers table.Outliers
}

// noteSize is that of a PodNote at the end of a recordPod. It is less than timingSize, so that no release takes it for a Timing.
const noteSize = 5

func (n PodNote) append(b []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, n.Port), byte(n.Outliers.Symptom), n.Outliers.Count, n.Outliers.Avoided)
}

// afterTiming skips the Timing, if what follows the Choice in a recordPod has one.
func afterTiming(b []byte) []byte {
	if len(b) >= timingSize {
		return b[timingSize:]
	}
	return b
}

// parseNote reads what follows the Choice in a recordPod.
func parseNote(b []byte) PodNote {
	if b = afterTiming(b); len(b) < noteSize {
		return PodNote{}
	}
	return PodNote{Port: binary.BigEndian.Uint16(b), Outliers: table.Outliers{Symptom: table.PodSymptom(b[2]), Count: b[3], Avoided: b[4]}.Checked()}
}

// Note is of the moment of the pick.
func (x *PodExchange) Note() PodNote {
	return PodNote{Port: x.pick.Pod.Port(), Outliers: x.pick.Outliers}
}

// Note is the peer's, once Read has returned.
func (x *StreamExchange) Note() PodNote { return x.response.note }
