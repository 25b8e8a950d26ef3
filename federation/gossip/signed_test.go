package gossip

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// liar is a real member, with its own key, that says what it likes.
type liar struct {
	cert        *tls.Certificate
	conf        *tls.Config
	fed         string
	self, about federation.ClusterName // who it is, and of whom it speaks
}

func newLiar(t *testing.T, ca *identitytest.CA, c, to federation.ClusterName) liar {
	t.Helper()
	s := ca.Source(testID(c, identity.RoleOperator))
	cert, err := certificate(s)()
	if err != nil {
		t.Fatal(err)
	}
	return liar{cert, clientTLS(s, to), testFed, c, "us-east"}
}

func hello() []byte { return appendFrame(nil, frameHello, 0, encodeHello(healthlog.Position{})) }

func (l liar) key() []byte {
	return appendFrame(nil, frameKey, 0, healthlog.EncodeChain(l.cert.Certificate))
}

func (l liar) seal(t *testing.T, b healthlog.Batch) []byte {
	t.Helper()
	sealed, err := healthlog.Sign(l.cert, b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

func batchFrame(sealed []byte) []byte {
	return appendFrame(nil, frameBatch, 0, healthlog.EncodeAged(0, sealed))
}

// unsignedWord begins as a message of version 1 did: one statement, by its owner's name.
func unsignedWord(of federation.ClusterName) []byte {
	return codec.AppendString([]byte{healthlog.UnsignedVersion, 0, 1}, string(of))
}

func down(epoch, sequence uint64) healthlog.Batch {
	return healthlog.Batch{Version: federation.Version{Epoch: epoch, Sequence: sequence}, Snapshot: true,
		Items: []healthlog.Item{{Port: wirePort, Health: federation.Health{Total: 2}}}}
}

// newOwner is another cluster's writer, with its first batch and the certificate that signed it.
func newOwner(t *testing.T, c federation.ClusterName) (*healthlog.Writer, *healthlog.Entry, *tls.Certificate) {
	t.Helper()
	cert := newLiar(t, identitytest.NewCA(t, testDomain), c, "a").cert
	owner := healthlog.NewWriter(c, 1, healthlog.New(testBounds, time.Minute), func() (*tls.Certificate, error) { return cert, nil })
	first, err := owner.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: 2, Total: 2}}, true, 0)
	if err != nil {
		t.Fatal(err)
	}
	return owner, first, cert
}

// heldBatch is the newest batch of an owner as a seat holds it.
func (s *seat) heldBatch(c federation.ClusterName) []byte {
	return s.store.latest(c).Signed
}

// docs/design/guarantees.md, rows 20 and 22: nothing that a member
// says of another one changes anything, and every refusal is counted for what it is.
func TestWhatAMemberSaysOfAnotherChangesNothing(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	federate(t, east, west)
	peers := map[federation.ClusterName][]string{"us-east": {east.address}, "eu-west": nil}
	west.SetPeers(peers)
	east.say(2, 2)
	west.hears(t, "us-east", 2)
	old := west.heldBatch("us-east")
	east.say(1, 2)
	west.hears(t, "us-east", 1)

	mallory := newLiar(t, ca, "eu-west", "us-west")
	forged := mallory.seal(t, down(9, 1))
	copy(forged[1:9], old[1:9]) // under us-east's key
	changed := bytes.Clone(west.heldBatch("us-east"))
	changed[len(changed)-2]++                // another count
	changed[healthlog.SignatureBytes+2] += 4 // of a change that is yet to come
	later := bytes.Clone(old)
	later[0] = 9
	stranger9 := mallory.seal(t, down(1, 1))
	stranger9[1] ^= 0xff
	foreign := identitytest.NewCA(t, testDomain)
	fake := newLiar(t, foreign, "us-east", "us-west")
	gateway, err := certificate(ca.Source(testID("us-east", identity.RoleGateway)))()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		reason string
		frames [][]byte
	}{
		"signed with its own key":        {refuseSignature, [][]byte{batchFrame(forged)}},
		"changed on the way":             {refuseSignature, [][]byte{batchFrame(changed)}},
		"replayed":                       {refuseReplayed, [][]byte{batchFrame(old)}},
		"unsigned, relayed":              {refuseUnsigned, [][]byte{appendFrame(nil, frameRelay, 0, unsignedWord("us-east"))}},
		"unsigned, in a batch's place":   {refuseUnsigned, [][]byte{batchFrame(unsignedWord("us-east"))}},
		"unsigned, as its owner would":   {refuseUnsigned, [][]byte{appendFrame(nil, frameOwn, 0, unsignedWord("us-east"))}},
		"of a later version":             {refuseVersion, [][]byte{batchFrame(later)}},
		"by a key that nobody knows":     {refuseUnknownKey, [][]byte{batchFrame(stranger9)}},
		"by a key of another authority":  {refuseKey, [][]byte{fake.key()}},
		"by a gateway's key":             {refuseKey, [][]byte{appendFrame(nil, frameKey, 0, healthlog.EncodeChain(gateway.Certificate))}},
		"with a beat that is made up":    {refuseSignature, [][]byte{appendFrame(nil, frameBeat, 0, healthlog.EncodeHeartbeat(healthlog.Heartbeat{Owner: "us-east", Version: federation.Version{Epoch: 1, Sequence: 2}, Ticks: 2000}))}},
		"of a cluster that is not known": {refuseCluster, [][]byte{appendFrame(nil, frameBeat, 0, healthlog.EncodeHeartbeat(healthlog.Heartbeat{Owner: "nobody", Version: federation.Version{Epoch: 1, Sequence: 1}}))}},
		"cut short":                      {refuseMalformed, [][]byte{batchFrame(old[:40])}},
		"in a digest that is none":       {refuseMalformed, [][]byte{appendFrame(nil, frameDigest, 0, []byte{9, 'x'})}},
	} {
		before := west.refusals(t, c.reason)
		stranger(t, west.address, mallory.conf, append([][]byte{hello(), mallory.key()}, c.frames...)...)
		await(t, name+" to be refused as "+c.reason, func() bool { return west.refusals(t, c.reason) > before })
	}
	if r := west.Records()["us-east"][wirePort]; r.Ready != 1 || r.Version.Epoch != 1 {
		t.Fatalf("another member has changed the record to %+v", r)
	}
	east.say(0, 2) // and the owner is still heard
	west.hears(t, "us-east", 0)
}

// The engine publishes up to 200 times a second, and a port that was told must not look withdrawn
// because of a new one.
func TestServicesBeyondTheBoundAreCountedOnceAndTakeNobodysPlace(t *testing.T) {
	s := newSeat(t, identitytest.NewCA(t, testDomain), "us-east", func(c *Config) { c.MaxServices = 2 })
	port := func(n uint16) federation.ServicePort {
		return federation.ServicePort{Service: wirePort.Service, Port: n}
	}
	publish := func(ports ...uint16) {
		health := map[federation.ServicePort]federation.Health{}
		for _, p := range ports {
			health[port(p)] = federation.Health{Ready: 1, Total: 1}
		}
		s.Publish(health)
	}
	publish(80, 81)
	for range 3 {
		publish(79, 80, 81)
	}
	if got := s.refusals(t, refuseServices); got != 1 {
		t.Errorf("one port too many was counted %v times", got)
	}
	if d := cmp.Diff([]federation.ServicePort{port(79)}, s.Untold()); d != "" {
		t.Error(d)
	}
	if r, held := s.Records()["us-east"][port(81)]; !held || r.Withdrawn {
		t.Errorf("what was told before: %+v, %t", r, held)
	}
	publish(79, 80)
	if r, held := s.Records()["us-east"][port(79)]; !held || r.Withdrawn || len(s.Untold()) > 0 {
		t.Errorf("there is room again: %+v, %t, %v are left out", r, held, s.Untold())
	}
}

func TestOwnerWithTooManyServicesIsRefused(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	west := newSeat(t, ca, "us-west")
	west.limit.Services = 1
	federate(t, west)
	west.SetPeers(map[federation.ClusterName][]string{"eu-west": nil})
	owner := newLiar(t, ca, "eu-west", "us-west")
	b := down(1, 1)
	for p := range 3 {
		b.Items = append(b.Items, healthlog.Item{Port: federation.ServicePort{Service: wirePort.Service, Port: uint16(1000 + p)}})
	}
	stranger(t, west.address, owner.conf, hello(), owner.key(), batchFrame(owner.seal(t, b)))
	await(t, "the refusal", func() bool { return west.refusals(t, refuseServices) == 1 })
}

// Decision 2: a leader that was replaced learns it from its successor's signed word.
func TestSupersededLeaderIsShownItsSuccessorsSignedWord(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	epochs := make(chan uint64, 1)
	east.publisher.superseded = func(e uint64) { epochs <- e }
	federate(t, east, west)
	east.say(2, 2)
	west.hears(t, "us-east", 2)
	successor := newLiar(t, ca, "us-east", "us-west")
	stranger(t, west.address, successor.conf, hello(), successor.key(), batchFrame(successor.seal(t, down(2, 1))))
	west.hears(t, "us-east", 0)
	east.say(1, 2)
	select {
	case e := <-epochs:
		if e != 2 {
			t.Errorf("epoch %d", e)
		}
	case <-time.After(time.Minute):
		t.Fatal("the old leader was not told")
	}
	if r := west.Records()["us-east"][wirePort]; r.Ready != 0 || r.Version.Epoch != 2 {
		t.Errorf("the old leader's word counts: %+v", r)
	}
}

// One who still speaks under an older epoch is answered, on the same connection, with
// the key and the batch that prove the newer one.
func TestStaleEpochIsAnsweredWithTheNewersProof(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	west := newSeat(t, ca, "us-west")
	federate(t, west)
	west.SetPeers(map[federation.ClusterName][]string{"us-east": nil})
	owner := newLiar(t, ca, "us-east", "us-west")
	newer := owner.seal(t, down(2, 1))
	conn, err := tls.Dial("tcp", west.address, owner.conf)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write(preamble(kindLink))
	for _, f := range [][]byte{hello(), owner.key(), batchFrame(newer), batchFrame(owner.seal(t, down(1, 7)))} {
		_, _ = conn.Write(f)
	}
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	for _, want := range []byte{frameHello, frameKey, frameBatch} {
		f, err := readFrame(conn, 1<<20)
		if err != nil || f.kind != want {
			t.Fatalf("frame of type %d, want %d: %v", f.kind, want, err)
		}
		if _, sealed, _ := healthlog.DecodeAged(f.body); want == frameBatch && !bytes.Equal(sealed, newer) {
			t.Error("the proof is not the newer leader's own batch, unchanged")
		}
	}
}

// The seat is lost and taken again in one reign: what is said anew goes past what was said.
func TestSeatTakenAgainUnderTheSameEpochIsHeard(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	federate(t, east, west)
	for i := range uint32(5) {
		east.say(i, 9)
		west.hears(t, "us-east", i)
	}
	east.stop()
	<-east.done
	again := newSeat(t, ca, "us-east")
	again.start = east.start
	federate(t, again)
	west.SetPeers(map[federation.ClusterName][]string{"us-east": {again.address}})
	again.SetPeers(map[federation.ClusterName][]string{"us-west": {west.address}})
	again.say(9, 9)
	west.hears(t, "us-east", 9)
}

func TestKeyRotationIsFollowed(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	federate(t, east, west)
	east.say(2, 2)
	west.hears(t, "us-east", 2)
	if err := east.source.SetKeyPair(ca.Issue(testID("us-east", identity.RoleOperator))); err != nil {
		t.Fatal(err)
	}
	cert, err := certificate(east.source)()
	if err != nil {
		t.Fatal(err)
	}
	id := healthlog.KeyOf(cert.Certificate[0])
	await(t, "a statement under the new key", func() bool { return bytes.Equal(west.heldBatch("us-east")[1:9], id[:]) })
	east.say(1, 2)
	west.hears(t, "us-east", 1)
}

// A peer that asks for much and reads nothing.
func TestWhatWaitsForAPeerIsBoundedInBytes(t *testing.T) {
	g, _ := alone(t)
	g.swim.dialer.carry = nil
	l := g.links.to("b")
	frame := make([]byte, 1<<20)
	send := func() (sent int) {
		for range 2 * queueBytes >> 20 {
			if l.send(frameBatch, frame) {
				sent++
			}
		}
		return sent
	}
	for range 2 {
		if sent := send(); sent != queueBytes>>20 {
			t.Errorf("%d frames of 1 MiB wait, want %d", sent, queueBytes>>20)
		}
		l.drain()
	}
}

// Its chain is good: only its length tells who would fill our memory.
func TestHandshakeWithTooManyBytesIsRefused(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	west := newSeat(t, ca, "us-west")
	federate(t, west)
	conf := newLiar(t, ca, "us-west", "us-west").conf.Clone()
	own := conf.GetClientCertificate
	conf.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, err := own(r)
		if err != nil {
			return nil, err
		}
		long := *cert
		long.Certificate = slices.Concat(cert.Certificate, slices.Repeat(cert.Certificate[:1], 100<<10/len(cert.Certificate[0])))
		return &long, nil
	}
	c, err := tls.Dial("tcp", west.address, conf)
	if err == nil {
		t.Cleanup(func() { _ = c.Close() })
	}
	await(t, "the refusal", func() bool { return west.refusals(t, refuseHandshake) == 1 })
}

// Whoever has an owner's key for a moment can't make others deaf to the owner for good.
func TestWordUnderTheHighestEpochDoesNotSilenceItsOwner(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	g, _ := alone(t)
	g.store.keys.Verify = verifyChain(ca.Source(testID("a", identity.RoleOperator)))
	b := newLiar(t, ca, "b", "a")
	talk := g.links.to("b").talk
	for _, f := range []frame{
		{kind: frameKey, body: healthlog.EncodeChain(b.cert.Certificate)},
		{kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(3, 1)))},
		{kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(math.MaxUint64, 1)))},
		{kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(federation.MaxEpoch, 1)))},
		{kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(4, 1)))},
	} {
		if err := talk.take(f, 0); err != nil {
			t.Error(err)
		}
	}
	if got := g.Records()["b"][wirePort].Version.Epoch; got != 4 {
		t.Errorf("epoch %d is held, want the owner's next one, 4", got)
	}
}

// A new authority's bundle may come later than the first key under it.
func TestKeyThatComesBeforeItsBundleCountsOnceThatIsHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := alone(t)
		foreign := identitytest.NewCA(t, testDomain)
		b := newLiar(t, foreign, "b", "a")
		verify, here := verifyChain(foreign.Source(testID("a", identity.RoleOperator))), false
		g.store.keys.Verify = func(chain []*x509.Certificate) (federation.ClusterName, error) {
			if !here {
				return "", identity.ErrUntrusted
			}
			return verify(chain)
		}
		takes := func(f frame) {
			if err := g.links.to("b").talk.take(f, 0); err != nil {
				t.Error(err)
			}
		}
		takes(frame{kind: frameKey, body: healthlog.EncodeChain(b.cert.Certificate)})
		word := frame{kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(1, 1)))}
		takes(word)
		here = true
		takes(word)
		if _, held := g.Records()["b"]; held {
			t.Error("a refused key is tried again with each batch")
		}
		time.Sleep(g.cfg.KeyRecheck)
		takes(word)
		if _, held := g.Records()["b"]; !held {
			t.Error("its word is still refused")
		}
	})
}

// The engine's VerifyChain waits for its lock, under which it tells a link what is new.
func TestKeyIsTriedAgainWhileSomethingIsTold(t *testing.T) {
	g, _ := alone(t)
	g.cfg.KeyRecheck, g.store.keys.Recheck = 0, 0
	b := newLiar(t, identitytest.NewCA(t, testDomain), "b", "a")
	tried := 0
	g.store.keys.Verify = func([]*x509.Certificate) (federation.ClusterName, error) {
		if tried++; tried > 1 {
			told := make(chan struct{})
			go func() { g.say(t, uint32(tried)); close(told) }() //nolint:gosec // small
			select {
			case <-told:
			case <-time.After(10 * time.Second):
				t.Error("neither goes on")
			}
		}
		return "", identity.ErrUntrusted
	}
	talk := g.links.to("b").talk
	for _, f := range []frame{{kind: frameKey, body: healthlog.EncodeChain(b.cert.Certificate)}, {kind: frameBatch, body: healthlog.EncodeAged(0, b.seal(t, down(1, 1)))}} {
		if err := talk.take(f, 0); err != nil {
			t.Error(err)
		}
	}
	if tried != 2 || len(talk.untrusted) != 1 {
		t.Errorf("tried %d times, %d chains are left to try", tried, len(talk.untrusted))
	}
}

// A key that a full queue has dropped is told again with the next word, else the other end
// would refuse every one until the connection ends.
func TestKeyIsToldAgainAfterADrop(t *testing.T) {
	g, _ := alone(t)
	g.say(t, 1)
	f := g.store.health.Latest("a")
	full, kinds := true, []byte(nil)
	talk := g.links.deps.replicator.newTalk("b", func(kind byte, _ []byte) error {
		if full {
			return errDropped
		}
		kinds = append(kinds, kind)
		return nil
	})
	_ = talk.tell(f)
	full = false
	_, _ = talk.tell(f), talk.tell(f)
	if want := []byte{frameKey, frameBatch, frameBatch}; !bytes.Equal(kinds, want) {
		t.Errorf("told frames %v, want %v", kinds, want)
	}
	l := newLink(g.links.deps, "b")
	g.swim.dialer.carry = nil
	l.up.Store(true)
	for range g.cfg.QueueLength {
		if err := l.put(framePacket, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.put(frameKey, nil); !errors.Is(err, errDropped) {
		t.Errorf("a full queue says %v", err)
	}
}

// say publishes one service.
func (g *Gossip) say(t *testing.T, ready uint32) {
	t.Helper()
	g.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: ready, Total: 2}})
}

// docs/design/guarantees.md, row 16: an open connection is no way round a bundle that was withdrawn.
func TestConnectionsEndWithTheTrustInTheirPeer(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	west.cfg.KeyRecheck, west.store.keys.Recheck = 50*time.Millisecond, 50*time.Millisecond
	federate(t, east, west)
	east.say(2, 2)
	west.hears(t, "us-east", 2)
	reached, reaches := east.links.to("us-west"), west.links.to("us-east")
	await(t, "both links", func() bool { return reached.up.Load() && reaches.up.Load() })
	if err := west.source.SetBundle(testDomain, identitytest.NewCA(t, testDomain).Bundle()); err != nil {
		t.Fatal(err)
	}
	await(t, "both links to end", func() bool { return !reached.up.Load() && !reaches.up.Load() })
	if west.refusals(t, refuseKey) == 0 {
		t.Error("it is not told why")
	}
}

// Others may still trust whom we do not, and pass on its beats.
func TestBeatsOfAnOwnerThatIsNoLongerTrustedDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := alone(t)
		owner, told, cert := newOwner(t, "c")
		trusted := true
		g.store.keys.Verify = func([]*x509.Certificate) (federation.ClusterName, error) {
			if !trusted {
				return "", identity.ErrUntrusted
			}
			return "c", nil
		}
		began, relay := time.Now(), g.links.to("b").talk
		for _, f := range []frame{{kind: frameKey, body: healthlog.EncodeChain(cert.Certificate)}, {kind: frameBatch, body: healthlog.EncodeAged(0, told.Signed)}} {
			if err := relay.take(f, 0); err != nil {
				t.Fatal(err)
			}
		}
		renews := func() bool {
			time.Sleep(time.Second)
			b, _ := owner.Heartbeat(time.Since(began))
			if err := relay.take(frame{kind: frameBeat, body: healthlog.EncodeHeartbeat(b)}, 0); err != nil {
				t.Fatal(err)
			}
			return g.Spoken()["c"] < time.Second
		}
		if !renews() {
			t.Fatal("a trusted owner's beat does not count")
		}
		trusted = false
		time.Sleep(healthlog.GraceRechecks * g.cfg.KeyRecheck)
		if renews() {
			t.Error("it counts after the bundle was withdrawn")
		}
		trusted = true
		time.Sleep(g.cfg.KeyRecheck)
		if !renews() {
			t.Error("it does not count after the bundle was put back")
		}
	})
}

// docs/design/guarantees.md, row 20: beats that are made up cost next to nothing, and keep nobody else's out.
func TestMadeUpBeatsCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := alone(t)
		owner, first, _ := newOwner(t, "c")
		g.store.health.Merge("c", first.Signed, first.Batch, 0, g.now())
		beats := func(of *talk, ticks uint64, genuine bool) bool {
			b, _ := owner.Heartbeat(time.Duration(ticks) * healthlog.Tick)
			b.Token[0] ^= map[bool]byte{false: 1}[genuine]
			if err := of.take(frame{kind: frameBeat, body: healthlog.EncodeHeartbeat(b)}, 0); err != nil {
				t.Error(err)
			}
			return g.store.health.Position("c").Ticks == ticks
		}
		liar, other := g.links.to("b").talk, g.links.to("c").talk
		if beats(liar, healthlog.ChainLength, false) {
			t.Fatal("a made-up beat counts")
		}
		if beats(liar, fewSteps+1, true) {
			t.Error("the next dear one is looked at, at once")
		}
		if !beats(liar, fewSteps, true) || !beats(other, 3*fewSteps, true) {
			t.Error("a cheap one, or another connection's, is refused")
		}
		time.Sleep(distrust)
		if !beats(liar, 5*fewSteps, true) {
			t.Error("the connection is never trusted again")
		}
	})
}

func cpu(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// docs/design/guarantees.md, row 20: a member that sends as fast as it can, on as many connections as it
// likes, is read at its budget's pace, and the others are heard meanwhile.
func TestFloodIsReadAtItsSendersBudget(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	federate(t, east, west)
	west.SetPeers(map[federation.ClusterName][]string{"us-east": {east.address}, "eu-west": nil})
	mallory := newLiar(t, ca, "eu-west", "us-west")
	wrong := mallory.seal(t, down(1, 1))
	wrong[20]++
	began := time.Now() // its budget begins later
	for range 4 {
		mallory.floods(t, west.address, bytes.Repeat(batchFrame(wrong), 64))
	}
	burst := float64(west.cfg.FrameBurst)
	await(t, "the burst to be used up", func() bool { return west.refusals(t, refuseSignature) >= burst+1000 })
	used, from := cpu(t), time.Now()
	for i := range uint32(10) {
		east.say(i%3, 2)
		west.hears(t, "us-east", i%3)
		<-time.After(100 * time.Millisecond)
	}
	read, took := west.refusals(t, refuseSignature), time.Since(began)
	t.Logf("%.0f forged batches were looked at in %s; flooder, victim and test together took %.0f %% of a core",
		read, took, 100*float64(cpu(t)-used)/float64(time.Since(from)))
	// What a machine that stood still has not read in time it may read at once, later.
	if limit := burst + float64(west.cfg.FrameRate)*took.Seconds() + 1; read > limit {
		t.Errorf("%.0f in %s, at most %.0f are due", read, took, limit)
	}
}

// floods opens a link and writes the same frames on it again and again, until the test ends.
func (l liar) floods(t *testing.T, address string, frames []byte) {
	t.Helper()
	conn, err := tls.Dial("tcp", address, l.conf)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = conn.Write(preamble(kindLink))
		_, err := conn.Write(append(hello(), l.key()...))
		for err == nil {
			_, err = conn.Write(frames)
		}
	}()
	t.Cleanup(func() { _ = conn.NetConn().Close(); <-done })
}

// A sender that is far beyond its budget does not hold up the end.
func TestThrottledConnectionEndsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := alone(t)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		if newBudget(Config{FrameRate: 1, FrameBurst: 1}).hold(ctx, g.metrics, "b", 1000*tokenBytes); time.Since(began) > 0 {
			t.Errorf("it took %s", time.Since(began))
		}
	})
}

// The race detector sees it if a link that comes up again is asked meanwhile.
func TestLinkIsAskedWhileItComesUpAgain(t *testing.T) {
	g, _ := alone(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 100 {
			for _, c := range []federation.ClusterName{"b", "c"} {
				g.links.to(c).greet()
				g.links.to(c).drain()
			}
		}
	}()
	for range 100 {
		g.repair.request("c")
	}
	<-done
}

// Who is no peer any more leaves no budget behind, and who comes again has the old one.
func TestBudgetOutlivesConnectionsAndGoesWithThePeer(t *testing.T) {
	g, _ := alone(t)
	b := g.budgets.of("b")
	if g.budgets.of("b") != b || g.budgets.of("c") == b {
		t.Error("a budget is not its peer's alone, or another one each time")
	}
	g.SetPeers(map[federation.ClusterName][]string{"c": nil})
	if g.budgets.of("b") == b {
		t.Error("a former peer's budget is kept")
	}
}
