package faults

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/resident"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
)

// Rows 19, 20 and 22: the second region's key has fallen into wrong hands, and is used from there,
// beside the region's own operators. Who uses it is a process of federation/gossip's tests.
const rogue = second

// honest are who must not be harmed: who reads, and the one of whom the rogue speaks.
const (
	reader = consumer
	victim = first
)

// rogueDoes has the rogue do something to the reader's operator, by a gateway, and returns how many
// messages that were.
func (x *strike) rogueDoes(what string, length time.Duration, file string) (messages int64) {
	x.t.Helper()
	bin, err := testbed.FindBin()
	x.must(err)
	orders := map[string]any{
		"Cert": x.secret(rogue, api.CertificateOperator, "tls.crt"), "Key": x.secret(rogue, api.CertificateOperator, "tls.key"),
		"Federation": mesh.Federation, "Self": rogue, "About": victim, "To": reader, "Address": x.gateway(reader), "Do": what, "For": length, "File": file,
	}
	in, err := json.Marshal(orders)
	x.must(err)
	var out bytes.Buffer
	cmd := exec.CommandContext(x.ctx, filepath.Join(bin, "gossip.test"), "-test.run", "^TestRogue$")
	cmd.Dir, cmd.Env = filepath.Join("..", "..", "federation", "gossip"), append(os.Environ(), "CAUSEWAY_ROGUE=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(in), &out, &out
	x.must(x.cluster(rogue).Site.Start(cmd))
	if err := cmd.Wait(); err != nil {
		x.t.Fatalf("the rogue: %v\n%s", err, out.String())
	}
	_, _ = fmt.Sscan(out.String(), &messages) // a replay counts nothing
	return messages
}

// unmoved looks at what the reader and the victim hold of each other until the returned function is
// called. That says what was ever otherwise.
func (x *strike) unmoved() (stop func()) {
	x.t.Helper()
	eventually(x.t, within(30*time.Second), func() string {
		trouble, answered := x.moved()
		if trouble == "" && !answered {
			return "no operator answers that leads"
		}
		return trouble
	})
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ; <-tick {
			if trouble, _ := x.moved(); trouble != "" {
				x.t.Error(trouble)
				return
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	return x.undo(func() { close(done); wg.Wait() }) // whoever looks longer than the row ends them all
}

// moved says what reader and victim hold of each other that is not so, and whether both have answered.
func (x *strike) moved() (trouble string, answered bool) {
	answered = true
	for from, of := range map[string]string{reader: victim, victim: reader} {
		m := x.member(x.ctx, from, of)
		if m.Verdict != "" && m.Verdict != "Reachable" {
			return fmt.Sprintf("%s says of %s: %s (%s)", from, of, m.Verdict, m.Cause), true
		}
		answered = answered && m.Verdict != ""
	}
	pods := uint32(len(x.pods[victim])) //nolint:gosec // two
	got := x.readyIn(reader, victim)
	if got != pods && got != unanswered {
		return fmt.Sprintf("%s counts %d ready pods in %s, and there are %d", reader, got, victim, pods), true
	}
	return "", answered && got == pods
}

const refusedGossip = `causeway_gossip_refused_total`

// peak is the most memory that a process has had resident, in MiB.
func (x *strike) peak(p *testbed.Process) float64 {
	x.t.Helper()
	mib, err := resident.PeakMiB(p.PID())
	x.must(err)
	return mib
}

// mostGrowth is by how many MiB malformed gossip may have a reader grow.
const mostGrowth = 100

// malformGossip sends the reader every type of message with what no member would say in it.
func malformGossip(x *strike) func() {
	stop := x.unmoved()
	leader, _ := x.leader(reader)
	refused, memory := x.counted(reader, refusedGossip), x.peak(leader.Process)
	x.figure("messages", float64(x.rogueDoes("malform", time.Minute, "")), "messages")
	stop()
	if now, _ := x.leader(reader); now != leader || !leader.Process.Running() {
		x.t.Errorf("%s has ended, or leads no more", leader.Process.Name)
	}
	log, err := os.ReadFile(leader.Process.Log)
	x.must(err)
	if bytes.Contains(log, []byte("panic")) {
		x.t.Errorf("a panic is in the log of %s", leader.Process.Name)
	}
	grew := x.peak(leader.Process) - memory
	x.figure("grew", grew, "MiB")
	if grew > mostGrowth {
		x.t.Errorf("%s has grown by %.0f MiB, at most %d are allowed", leader.Process.Name, grew, mostGrowth)
	}
	refused = x.counted(reader, refusedGossip) - refused
	x.figure("refused", refused, "messages")
	if refused < 100 {
		x.t.Errorf("only %f messages were refused: the scenario shows nothing", refused)
	}
	return func() {}
}

// Row 20.
const (
	floods   = 20 * time.Second
	mostCore = 25 // percent
)

// floodGossip would send the reader 50,000 messages a second.
func floodGossip(x *strike) func() {
	stop := x.unmoved()
	leader, _ := x.leader(reader)
	gateway := x.Gateways[reader][0].Process
	before, passed, began := leader.Process.CPU(), gateway.CPU(), time.Now()
	sent := x.rogueDoes("flood", floods, "")
	took := time.Since(began).Seconds()
	core := 100 * (leader.Process.CPU() - before).Seconds() / took
	x.figure("written", float64(sent)/took, "messages/s")
	x.figure("core", core, "percent")
	x.figure("gateway_core", 100*(gateway.CPU()-passed).Seconds()/took, "percent")
	if core > mostCore {
		x.t.Errorf("the flood takes %.1f %% of a core, at most %d are allowed", core, mostCore)
	}
	if x.counted(reader, `causeway_gossip_throttled_total{cluster="`+rogue+`",peer="`+rogue+`"}`) == 0 {
		x.t.Error("the flood was not held back: the scenario shows nothing")
	}
	stop()
	return func() {}
}

// replayGossip captures what the victim says while one of its pods is not ready, and says that
// again later, and after its owner's and its reader's leaders were killed.
func replayGossip(x *strike) func() {
	captured := filepath.Join(x.t.TempDir(), "captured")
	pod := x.pods[victim][1]
	counts := func(want uint32) {
		eventually(x.t, within(20*time.Second), func() string {
			if got := x.readyIn(reader, victim); got != want {
				return fmt.Sprintf("%s counts %d ready pods in %s, want %d", reader, got, victim, want)
			}
			return ""
		})
	}
	ready := x.undo(func() { pod.SetReady(true) })
	pod.SetReady(false)
	counts(1)
	x.figure("captured", float64(x.rogueDoes("capture", 2*time.Second, captured)), "messages")
	ready()
	counts(2)
	for _, before := range []struct {
		name string
		do   func()
	}{
		{"a second later", func() { <-time.After(time.Second) }},
		{"after its owner's restart", func() { x.replaceLeader(victim, reader) }},
		{"after its reader's restart", func() { x.replaceLeader(reader, victim) }},
	} {
		before.do()
		stop := x.unmoved()
		refused := x.counted(reader, refusedGossip)
		x.rogueDoes("replay", 0, captured)
		<-time.After(time.Second) // what it may have caused is on its way
		stop()
		if refused = x.counted(reader, refusedGossip) - refused; refused == 0 {
			x.t.Errorf("%s: nothing was refused: the scenario shows nothing", before.name)
		}
		x.figure("refused_"+strings.ReplaceAll(strings.ReplaceAll(before.name, " ", "_"), "'", ""), refused, "messages")
	}
	return func() {}
}

// replaceLeader is kill -9 of a cluster's leading operator, and another one in its place. It returns
// when the peer has heard the new leader: until then, the peer may rightly find the control plane down.
func (x *strike) replaceLeader(cluster, peer string) {
	leader, n := x.leader(cluster)
	leader.Process.Kill()
	x.must(leader.Delete(x.ctx))
	x.must(x.StartOperator(x.ctx, x.cluster(cluster), n))
	x.leader(cluster) // a takeover lasts longer than the old leader's last word counts
	x.seesVerdict(peer, cluster, "Reachable "+liveness.ReasonAnswers, 30*time.Second)
}
