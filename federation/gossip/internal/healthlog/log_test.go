package healthlog

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

var (
	testLimits = Limits{Clusters: 4, Services: 8, Bytes: 1 << 16}
	wirePort   = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
)

// staleTicks is how much newer a heartbeat has to be for these tests to be sent it.
const staleTicks = 8

// signingCert gives a Writer of cluster a its certificate.
func signingCert(t *testing.T) func() (*tls.Certificate, error) {
	t.Helper()
	cert := issue(t, identitytest.NewCA(t, testDomain), "a")
	return func() (*tls.Certificate, error) { return cert, nil }
}

// message is a batch on its way.
type message struct {
	Signed []byte
	Batch  Batch
}

// history has a writer publish at random, over two epochs, and returns all that it has
// signed, snapshots included.
func history(t *rapid.T, cert func() (*tls.Certificate, error), c federation.ClusterName) (*Writer, []message) {
	a := NewWriter(c, 1, New(testLimits, time.Hour), cert)
	seen := map[string]message{}
	note := func() {
		for _, f := range a.ownLog().after(0) {
			_, payload, err := Split(f.Signed)
			if err != nil {
				t.Fatal(err)
			}
			b, err := DecodeBatch(payload, testLimits.Services)
			if err != nil {
				t.Fatal(err)
			}
			seen[string(f.Signed)] = message{f.Signed, b}
		}
	}
	now := time.Duration(0)
	for epoch := range uint64(2) {
		if _, err := a.SetEpoch(epoch+1, now); err != nil {
			t.Fatal(err)
		}
		for range rapid.IntRange(1, 5).Draw(t, "changes") {
			now += time.Second
			health := map[federation.ServicePort]federation.Health{}
			for p := range rapid.IntRange(0, 3).Draw(t, "ports") {
				ready := rapid.Uint32Range(0, 2).Draw(t, "ready")
				health[federation.ServicePort{Service: wirePort.Service, Port: uint16(p + 1)}] = federation.Health{Ready: ready, Total: 2}
			}
			if _, err := a.Publish(health, true, now); err != nil {
				t.Fatal(err)
			}
			note()
			if rapid.IntRange(0, 3).Draw(t, "compact") == 0 {
				one, err := cert()
				if err != nil {
					t.Fatal(err)
				}
				a.compact(one, now)
				note()
			}
		}
	}
	var out []message
	for _, x := range seen {
		out = append(out, x)
	}
	return a, out
}

// visible is what readers see, versions and ages aside: a snapshot restates.
func visible(a *Log, now time.Duration) map[string]federation.HealthRecord {
	out := map[string]federation.HealthRecord{}
	for c, records := range a.Records(now) {
		for p, r := range records {
			if r.Withdrawn {
				continue
			}
			r.Version = federation.Version{}
			out[fmt.Sprint(c, p)] = r.HealthRecord
		}
	}
	return out
}

func mergeAll(a *Log, all []message) {
	for _, x := range all {
		a.Merge("a", x.Signed, x.Batch, 0, time.Hour)
	}
}

// Laws 1 to 3: in any order and with any duplicates, readers end with the owner's own records
// and with the same digest.
func TestPropertySignedMergeCommutesAssociatesAndIsIdempotent(t *testing.T) {
	cert := signingCert(t)
	rapid.Check(t, func(t *rapid.T) {
		owner, all := history(t, cert, "a")
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "shuffle"), 1))
		var readers []*Log
		for range 3 {
			rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			r := New(testLimits, time.Hour)
			cut := rng.IntN(len(all) + 1)
			mergeAll(r, all[:cut]) // some come, then all, so that some come twice
			mergeAll(r, all)
			readers = append(readers, r)
		}
		for _, r := range readers {
			if d := cmp.Diff(visible(owner.log, time.Hour), visible(r, time.Hour)); d != "" {
				t.Fatalf("reader differs from the owner:\n%s", d)
			}
			if d := cmp.Diff(readers[0].Position("a"), r.Position("a")); d != "" {
				t.Fatalf("another order, another digest:\n%s", d)
			}
		}
	})
}

// Law 5: after one exchange of digests a reader that missed anything has all.
func TestPropertyDigestsRepairAnyLoss(t *testing.T) {
	cert := signingCert(t)
	rapid.Check(t, func(t *rapid.T) {
		owner, all := history(t, cert, "a")
		r := New(testLimits, time.Hour)
		for _, x := range all {
			if rapid.Bool().Draw(t, "arrives") {
				r.Merge("a", x.Signed, x.Batch, 0, time.Hour)
			}
		}
		missing, _ := owner.log.Missing(r.Position("a"), staleTicks, time.Hour)
		for _, f := range missing {
			_, payload, _ := Split(f.Signed)
			b, err := DecodeBatch(payload, testLimits.Services)
			if err != nil {
				t.Fatal(err)
			}
			r.Merge("a", f.Signed, b, 0, time.Hour)
		}
		if d := cmp.Diff(visible(owner.log, time.Hour), visible(r, time.Hour)); d != "" {
			t.Fatal(d)
		}
		if again, _ := owner.log.Missing(r.Position("a"), staleTicks, time.Hour); len(again) > 0 {
			t.Fatalf("%d batches are still missing", len(again))
		}
	})
}

// pair is a writer, a reader, and a function that delivers a batch to the reader.
func pair(t *testing.T) (*Writer, *Log, func(*Entry, time.Duration, time.Duration) Result) {
	t.Helper()
	a := NewWriter("a", 1, New(testLimits, time.Minute), signingCert(t))
	r := New(testLimits, time.Minute)
	return a, r, func(f *Entry, age, now time.Duration) Result {
		t.Helper()
		_, payload, _ := Split(f.Signed)
		b, err := DecodeBatch(payload, testLimits.Services)
		if err != nil {
			t.Fatal(err)
		}
		return r.Merge("a", f.Signed, b, age, now)
	}
}

func (a *Writer) must(t *testing.T, ready uint32, now time.Duration) *Entry {
	t.Helper()
	f, err := a.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: ready, Total: 2}}, true, now)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func age(a *Log, now time.Duration) time.Duration { return a.Records(now)["a"][wirePort].Age }

func TestRelayedBatchCannotBeMadeYoung(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 10*time.Second)
	// Made one second later, passed on after nine more by one who says that it is fresh.
	take(a.must(t, 1, time.Second), 0, 20*time.Second)
	if got := age(r, 20*time.Second); got < 8*time.Second {
		t.Errorf("age %s: the owner's own stamps say 9 s, and a tenth of ten may be their clock's fault", got)
	}
}

// chrony puts a clock right that is 30 s ahead by letting it run a twelfth too slow: the
// monotonic one too.
func TestOwnerWhoseClockIsPutRightDoesNotLookSilent(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 0)
	for now := time.Second; now <= 6*time.Minute; now += time.Second {
		b, ok := a.Heartbeat(now - now/12)
		if out := r.Renew(b, now); !ok || !out.New {
			t.Fatalf("beat after %s: %+v", now, out)
		}
		if got := age(r, now); got > time.Second {
			t.Fatalf("after %s its record looks %s old", now, got)
		}
	}
}

// Some hypervisors stop the clock of a machine that they pause.
func TestOwnerWhoseClockStoodStillIsForgiven(t *testing.T) {
	const pause = 30 * time.Second
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 0)
	says := func(now time.Duration, direct bool) time.Duration {
		t.Helper()
		b, _ := a.Heartbeat(now - pause)
		b.Direct = direct
		if out := r.Renew(b, now); !out.New {
			t.Fatalf("beat at %s: %+v", now, out)
		}
		return age(r, now)
	}
	if got := says(pause+time.Second, false); got < pause-5*time.Second {
		t.Errorf("%s old: whoever relayed it may have held it for the time that the owner's clock leaves out", got)
	}
	if got := says(pause+2*time.Second, true); got > 250*time.Millisecond {
		t.Errorf("%s old, and its owner has just said it to us", got)
	}
	if got := says(pause+3*time.Second, false); got > 250*time.Millisecond {
		t.Errorf("%s old by way of another one: the owner's clock is known again", got)
	}
}

func TestHeartbeatRenewsOnlyALogWithoutGaps(t *testing.T) {
	a, r, take := pair(t)
	other := federation.ServicePort{Service: wirePort.Service, Port: 443}
	say := func(ready uint32, now time.Duration) *Entry {
		f, err := a.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: ready, Total: 2}, other: {Ready: 1, Total: 1}}, true, now)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	age := func(now time.Duration) time.Duration { return r.Records(now)["a"][other].Age }
	take(say(2, 0), 0, 0)
	lost := say(1, time.Second)
	take(say(0, 2*time.Second), 0, 2*time.Second) // it is held, the one before is not
	b, ok := a.Heartbeat(5 * time.Second)
	if !ok {
		t.Fatal("no beat")
	}
	if out := r.Renew(b, 5*time.Second); !out.Behind || age(5*time.Second) < 4900*time.Millisecond {
		t.Errorf("%+v, age %s: a change is missing", out, age(5*time.Second))
	}
	take(lost, 4*time.Second, 5*time.Second)
	if age(5*time.Second) > time.Second {
		t.Errorf("age %s: all is held", age(5*time.Second))
	}
	forged := b
	forged.Ticks, forged.Token[0] = b.Ticks+4, b.Token[0]^1
	if out := r.Renew(forged, 6*time.Second); !out.Forged {
		t.Errorf("a made-up token counts: %+v", out)
	}
	if out := r.Renew(b, time.Minute); out.New || age(time.Minute) < 50*time.Second {
		t.Errorf("a replayed beat renews: %+v", out)
	}
}

func TestNewEpochReplacesOldRecordsWithoutAGap(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 0)
	old := a.must(t, 1, time.Second)
	snapshot, err := a.SetEpoch(2, 2*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	change := a.must(t, 0, 3*time.Second)
	take(change, 0, 3*time.Second) // the change overtakes the snapshot
	if out := take(old, 0, 3*time.Second); !out.Stale {
		t.Errorf("an older epoch's batch: %+v", out)
	}
	if got := r.Records(4 * time.Second)["a"][wirePort]; got.Ready != 0 || got.Version.Epoch != 2 {
		t.Errorf("record %+v", got)
	}
	take(snapshot, time.Second, 4*time.Second)
	if got := r.Position("a"); got.Epoch != 2 || got.Upto != 2 {
		t.Errorf("holds %+v", got)
	}
}

func TestEarlierEpochIsShownUntilTheNewSnapshot(t *testing.T) {
	a, r, take := pair(t)
	other := federation.ServicePort{Service: wirePort.Service, Port: 443}
	both := map[federation.ServicePort]federation.Health{wirePort: {Ready: 2, Total: 2}, other: {Ready: 1, Total: 1}}
	first, _ := a.Publish(both, true, 0)
	take(first, 0, 0)
	now := time.Duration(0)
	for ; now < 5*time.Minute; now += time.Second {
		b, _ := a.Heartbeat(now)
		r.Renew(b, now)
	}
	snapshot, _ := a.SetEpoch(2, now)
	both[wirePort] = federation.Health{Ready: 1, Total: 2}
	now += time.Second
	change, _ := a.Publish(both, true, now)
	take(change, 0, now)
	shown := r.Records(now)["a"]
	if shown[wirePort].Ready != 1 || shown[other].Ready != 1 {
		t.Errorf("shown %+v", shown)
	}
	if got := shown[other].Age; got < time.Second || got > 3*time.Second {
		t.Errorf("what the old leader renewed 2 s ago looks %s old", got)
	}
	take(snapshot, time.Second, now)
	if d := cmp.Diff(visible(a.log, now), visible(r, now), cmpopts.EquateEmpty()); d != "" {
		t.Error(d)
	}
}

func TestWithdrawalsExpire(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 0)
	gone, _ := a.Publish(nil, true, time.Second)
	take(gone, 0, time.Second)
	if !r.Records(2 * time.Second)["a"][wirePort].Withdrawn {
		t.Error("the withdrawal is not shown")
	}
	if n := len(r.Records(3 * time.Minute)["a"]); n != 0 {
		t.Errorf("%d records after the withdrawal's time", n)
	}
	if _, err := a.SetEpoch(2, 3*time.Minute); err != nil || len(a.written) != 0 {
		t.Errorf("the owner still knows %d, %v", len(a.written), err)
	}
}

func TestChangesAreFoldedIntoASnapshot(t *testing.T) {
	a, r, take := pair(t)
	for i := range 3 * compactAfter {
		take(a.must(t, uint32(i%3), time.Duration(i)*time.Second), 0, time.Duration(i)*time.Second)
	}
	if n := len(a.ownLog().deltas); n > compactAfter {
		t.Errorf("the owner keeps %d changes", n)
	}
	missing, _ := a.log.Missing(r.Position("a"), staleTicks, time.Hour)
	if len(missing) != 1 || !missing[0].Batch.Snapshot {
		t.Fatalf("a reader with %d changes is not given the snapshot", len(r.owners["a"].deltas))
	}
	take(missing[0], 0, time.Hour)
	if n := len(r.owners["a"].deltas); n > compactAfter {
		t.Errorf("it keeps %d changes", n)
	}
}

// However much an owner changes, its readers stay within their limits and keep up.
func TestOwnerThatChangesMuchIsHeard(t *testing.T) {
	const ports = 700
	lim := Limits{Clusters: 2, Services: 1000, Bytes: 1 << 20}
	cert := signingCert(t)
	zones := []federation.ZoneCount{{Zone: "a", Ready: 1, Total: 1}, {Zone: "b", Ready: 1, Total: 1}, {Zone: "c", Ready: 1, Total: 1}}
	for name, health := range map[string]func(round int) (space string, h federation.Health){
		"renames every service": func(round int) (string, federation.Health) {
			return fmt.Sprintf("space-%d", round), federation.Health{Ready: 1, Total: 1}
		},
		"has other loads each second": func(round int) (string, federation.Health) {
			return "space", federation.Health{Ready: 3, Total: 3, Zones: zones, Load: federation.Measure{Known: true, PerMille: uint16(200 + round)}}
		},
	} {
		a := NewWriter("a", 1, New(lim, time.Hour), cert)
		r := New(lim, time.Hour)
		for round := range compactAfter - 1 { // so that it takes no other snapshot
			now := time.Duration(round) * time.Second
			written := map[federation.ServicePort]federation.Health{}
			space, h := health(round)
			if space == "space-6" {
				break // after two snapshots
			}
			for i := range ports {
				service := federation.ServiceName{Namespace: space, Name: fmt.Sprintf("a-service-with-a-name-as-long-as-some-have-%d", i)}
				written[federation.ServicePort{Service: service, Port: 8080}] = h
			}
			f, err := a.Publish(written, true, now)
			if err != nil || f == nil {
				t.Fatalf("%s: %v", name, err)
			}
			_, payload, _ := Split(f.Signed)
			b, err := DecodeBatch(payload, lim.Services)
			if err != nil {
				t.Fatal(err)
			}
			if out := r.Merge("a", f.Signed, b, 0, now); !out.New || out.Behind {
				t.Fatalf("%s: the reader's %dth: %+v", name, round, out)
			}
			live := 0
			for _, held := range r.Records(now)["a"] {
				if !held.Withdrawn {
					live++
				}
			}
			beat, ok := a.Heartbeat(now + time.Second)
			if out := r.Renew(beat, now+time.Second); live != ports || !ok || !out.New {
				t.Fatalf("%s: the reader holds %d after the %dth, the owner's beat: %t, %+v", name, live, round, ok, out)
			}
		}
	}
}

func TestReaderBoundsWhatAnOwnerMaySay(t *testing.T) {
	r := New(Limits{Clusters: 1, Services: 2, Bytes: 1 << 16}, time.Hour)
	full := 0
	for i := range uint64(6) {
		b := Batch{Version: federation.Version{Epoch: 1, Sequence: i + 1}, Items: []Item{{Port: federation.ServicePort{Service: wirePort.Service, Port: uint16(i + 1)}}}}
		if r.Merge("a", b.Encode(), b, 0, 0).Full {
			full++
		}
	}
	if full != 2 {
		t.Errorf("%d of 6 were refused, 4 services and withdrawals fit", full)
	}
	b := Batch{Version: federation.Version{Epoch: 1, Sequence: 1}}
	if !r.Merge("b", b.Encode(), b, 0, 0).Full {
		t.Error("a cluster too many was taken")
	}
	big := make([]byte, 1<<16)
	many := New(Limits{Clusters: 1, Services: 1000, Bytes: 1 << 16}, time.Hour)
	for i := range uint64(4) {
		b := Batch{Version: federation.Version{Epoch: 1, Sequence: i + 1}}
		if out := many.Merge("a", big, b, 0, 0); out.Full != (i > 1) {
			t.Errorf("batch %d: %+v", i, out)
		}
	}
}

func TestLoadAloneWaitsForTheHeartbeat(t *testing.T) {
	a, _, _ := pair(t)
	a.must(t, 2, 0)
	busy := map[federation.ServicePort]federation.Health{wirePort: {Ready: 2, Total: 2, Load: federation.Measure{Known: true, PerMille: 500}}}
	if f, err := a.Publish(busy, false, time.Second); f != nil || err != nil {
		t.Errorf("told at once: %v %v", f, err)
	}
	if !a.pending {
		t.Error("the heartbeat does not know that a load waits")
	}
	if f, err := a.Publish(busy, true, time.Second); f == nil || err != nil {
		t.Errorf("not told with the beat: %v", err)
	}
	if a.pending {
		t.Error("more is said to wait, and every heartbeat compares everything")
	}
}

func TestChainIsRenewedBeforeItEnds(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 0, 0)
	end := refreshAfter + time.Second
	if a.RefreshDue(refreshAfter-time.Second) || !a.RefreshDue(end) {
		t.Fatal("due at the wrong time")
	}
	f, err := a.Refresh(end)
	if err != nil {
		t.Fatal(err)
	}
	take(f, 0, end)
	b, ok := a.Heartbeat(end + 2*time.Second)
	if out := r.Renew(b, end+2*time.Second); !ok || !out.New {
		t.Errorf("the beat after: %+v", out)
	}
}

// A reader that has only just started is told what was said before that.
func TestRecordFromBeforeOurStartIsAsOldAsItIs(t *testing.T) {
	owner := NewWriter("a", 1, New(testLimits, time.Hour), signingCert(t))
	f, err := owner.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: 1, Total: 1}}, false, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	_, payload, err := Split(f.Signed)
	if err != nil {
		t.Fatal(err)
	}
	b, err := DecodeBatch(payload, testLimits.Services)
	if err != nil {
		t.Fatal(err)
	}
	reader := New(testLimits, time.Hour)
	reader.Merge("a", f.Signed, b, time.Minute, time.Second)
	if got := reader.Records(2 * time.Second)["a"][wirePort].Age; got != time.Minute+time.Second {
		t.Errorf("told a minute old, held for a second: %s", got)
	}
}

// A reader that has only just begun is told of what is older than its own clock.
func TestWhatIsOlderThanTheReaderStaysOld(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), 20*time.Second, time.Second)
	if got := age(r, 2*time.Second); got != 21*time.Second {
		t.Errorf("age %s, told 20 s and held 1 s", got)
	}
}

func TestCheckRejectsWhatIsNotWorthVerifying(t *testing.T) {
	header := func(epoch, sequence uint64) Batch {
		return Batch{Version: federation.Version{Epoch: epoch, Sequence: sequence}}
	}
	l := New(testLimits, time.Hour)
	l.Merge("a", nil, header(3, 2), 0, 0)
	for name, c := range map[string]struct {
		header Batch
		want   error
	}{
		"an earlier change": {header(3, 1), nil},
		"the next epoch":    {header(4, 1), nil},
		"the same change":   {header(3, 2), ErrDuplicate},
		"an older epoch":    {header(2, 9), ErrStale},
		"the highest epoch": {header(federation.MaxEpoch, 1), ErrEpochJump},
	} {
		if err := l.Check("a", c.header); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestMoveToReplacesNothingAndKeepsAges(t *testing.T) {
	a, r, take := pair(t)
	take(a.must(t, 2, 0), time.Second, time.Second)
	if r.MoveTo(a.log, "a") || r.MoveTo(New(Limits{}, time.Hour), "a") || r.Len() != 1 {
		t.Fatal("moved to a log that has the owner, or is full")
	}
	next := New(testLimits, time.Hour)
	if !r.MoveTo(next, "a") || r.Len() != 0 || age(next, 5*time.Second) != 5*time.Second {
		t.Errorf("%d owners are left, the record is %s old", r.Len(), age(next, 5*time.Second))
	}
}

// A reader that has missed the export would otherwise go on taking it for one of unknown health.
func TestTheWithdrawalOfAnUnknownPortIsAnUpdate(t *testing.T) {
	a, r, take := pair(t)
	publishNothing := func(now time.Duration) *Entry {
		e, err := a.Publish(nil, true, now)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	take(publishNothing(0), 0, 0)
	r.TakeUpdate("a", 0)
	a.must(t, 1, time.Second) // lost on its way
	if !take(publishNothing(2*time.Second), 0, 2*time.Second).Changed {
		t.Error("the withdrawal wakes no reader")
	}
	if got := r.TakeUpdate("a", 2*time.Second).Records; !got[wirePort].Withdrawn {
		t.Errorf("the update has %+v", got)
	}
}
