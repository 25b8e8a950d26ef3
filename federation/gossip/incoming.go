package gossip

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// receiver passes the frames of accepted connections to the parts that handle them. It has no state
// of its own.
type receiver struct {
	*env
	replicator *replicator
	legs       *legs
	inbox      *inbox
}

// open returns the handler of a connection's frames, which answers with put. An error from it ends
// the connection.
func (r *receiver) open(peer federation.ClusterName, kind byte, put func(byte, []byte) error) func(f frame, held time.Duration) error {
	if kind == kindFollow {
		return briefing{r.replicator.newTalk(peer, put)}.take
	}
	return (&incoming{receiver: r, peer: peer, put: put}).take
}

// incoming is the link that a peer has dialled.
type incoming struct {
	*receiver
	peer federation.ClusterName
	put  func(kind byte, body []byte) error
	talk *talk     // once it has said hello; nil before
	told *toldLegs // its path report on this connection; may be nil
	// lastFrame is when the last frame arrived.
	lastFrame atomic.Int64
	// lastSent is when that was sent, and recovery what the peer has told on this connection.
	lastSent atomic.Int64
	recovery federation.Recovery
}

// take handles one frame of the link. An error ends it.
func (in *incoming) take(f frame, held time.Duration) error {
	in.lastFrame.Store(int64(in.now()))
	in.lastSent.Store(int64(in.now() - held))
	in.heard(held)
	switch f.kind {
	case framePing:
		return in.put(framePong, nil)
	case framePacket:
		in.inbox.packet(in.peer, f.body, held)
	case frameHello:
		return in.hello(f.body)
	case frameOwn, frameRelay, frameWant:
		in.metrics.refuse(refuseUnsigned)
	case frameCompact:
		return in.put(frameCompact, nil)
	case frameLegs:
		return in.takeLegs(f.body, held)
	case frameLegChanges:
		return in.legChanges(f.body, held)
	case frameClock:
		return in.clock(f.body, held)
	case frameRecovery:
		return in.takeRecovery(f.body)
	case frameAPIServer:
		return in.apiServer(f.body)
	case frameKey, frameBatch, frameBeat, frameDigest, frameLack, frameSilent:
		return in.signed(f, held)
	default:
		if f.unknown() {
			in.metrics.refuse(refuseUnknown)
			return nil
		}
		in.metrics.refuse(refuseMalformed)
		return fmt.Errorf("%w: unexpected type %d on a link", errFrame, f.kind)
	}
	return nil
}

// hello answers with what we hold of the peer, so that it need not say that again.
func (in *incoming) hello(body []byte) error {
	if _, err := decodeHello(body, in.peer); err != nil {
		in.metrics.refuse(refuseMalformed)
		return err
	}
	in.talk = in.replicator.newTalk(in.peer, in.put)
	return in.put(frameHello, encodeWelcome(in.replicator.store.position(in.peer)))
}

func (in *incoming) signed(f frame, held time.Duration) error {
	if in.talk == nil {
		in.metrics.refuse(refuseMalformed)
		return fmt.Errorf("%w: type %d before hello", errFrame, f.kind)
	}
	if err := in.talk.take(f, held); err != nil {
		return err
	}
	if f.kind == frameBeat { // a heartbeat is a ping, too
		return in.put(framePong, nil)
	}
	return nil
}
