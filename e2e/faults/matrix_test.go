package faults

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/timing"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation"
)

// scenario is a row of the fault matrix, or one of its cases.
type scenario struct {
	row  int
	name string
	// fast rows are those of `make faults-fast`.
	fast bool
	// inject begins the fault and returns its end.
	inject func(*strike) (heal func())
	// lasts is for how long at least it stands.
	lasts time.Duration
	// pass bounds the time from the fault until clients are well; 0 is that nothing may fail
	// or move, so that there is nothing to bound.
	pass time.Duration
	// promised: the README states that bound, so no slack stretches it.
	promised bool
	// order are the regions that serve the consumer's clients, in turn, until the fault ends.
	order []string
	// beside are the clusters that serve the first cluster's own clients after that.
	beside []string
	// parts: the clusters of the first region weaken one by one.
	parts bool
	// neighbours: it takes two clusters in each region.
	neighbours bool
	// struck: the first region's own clients are hit as well, and not watched.
	struck bool
	// seen and healed check what else must hold, before the fault ends and after. Optional.
	seen, healed func(*strike)
	// alone plays the whole row in the place of all that, for one that overloads its clients.
	alone func(*strike)
}

func (s scenario) watched() []string {
	if s.struck {
		return []string{consumer}
	}
	return []string{consumer, first}
}

var (
	stays = []string{first}
	moves = []string{first, second}

	there, back = wan.Direction{From: consumer, To: first}, wan.Direction{From: first, To: consumer}
)

// next is the first cluster's neighbour in its region.
const next = first + "-2"

// matrix are the rows of docs/design/guarantees.md that need whole clusters, in the order in which they run.
var matrix = []scenario{
	{row: 1, name: "operators killed", inject: killLeaders, lasts: 2 * time.Second, order: moves, parts: true, struck: true, seen: newLeadersMove, healed: func(x *strike) { x.setReady(true) }},
	{row: 2, name: "gateway killed", inject: killGateway, lasts: 3 * time.Second, pass: 150 * time.Millisecond, order: stays},
	{row: 3, name: "gateways restarted politely", inject: restartGateways, lasts: time.Second, order: stays},
	{row: 3, name: "a new gateway connects late", fast: true, inject: connectLate, order: stays, healed: allStarted},
	{row: 4, name: "gateways hang", inject: hangGateways, lasts: 4 * time.Second, pass: time.Second, order: moves, struck: true},
	{row: 5, name: "region cut off", fast: true, inject: isolate, lasts: 5 * time.Second, pass: time.Second, promised: true, order: moves, healed: reachableAgain},
	{row: 5, name: "one cluster of a region cut off", neighbours: true, inject: isolateOne, lasts: 5 * time.Second, pass: time.Second, order: stays, healed: reachableAgain},
	{row: 5, name: "one cluster of a region without pods", neighbours: true, inject: losePods, lasts: 5 * time.Second, order: stays, beside: []string{next}, healed: homeAgain},
	{row: 6, name: "requests vanish", fast: true, inject: oneWay(there), lasts: 5 * time.Second, pass: 1500 * time.Millisecond, order: moves, seen: linkDown},
	{row: 6, name: "answers vanish", inject: oneWay(back), lasts: 5 * time.Second, pass: 1500 * time.Millisecond, order: moves, seen: linkDown},
	{row: 7, name: "gossip alone is cut", fast: true, inject: sift(federation.ALPNGossip), lasts: 3 * time.Second, order: stays, seen: verdict("Reachable GossipCut", 10*time.Second), healed: reachableAgain},
	{row: 7, name: "tunnels alone are cut", fast: true, inject: sift(federation.ALPNTunnel), lasts: 3 * time.Second, pass: time.Second, order: moves, seen: verdict("GatewayDown", 10*time.Second), healed: reachableAgain},
	{row: 8, name: "store members killed in turn", inject: killStoreMembers, lasts: time.Second, order: stays},
	{row: 9, name: "store without a quorum, and then a region cut off", inject: loseQuorum, lasts: 10 * time.Second, pass: time.Second, order: moves, seen: staleStore},
	{row: 10, name: "store compacted past a reader", fast: true, inject: compactPastReader, order: stays, healed: readsAgain},
	{row: 11, name: "store restored from an old backup", inject: restoreOldStore, lasts: time.Second, order: stays, seen: refusesStore, healed: followsStore},
	{row: 12, name: "store stalls", fast: true, inject: stallStore, lasts: 5 * time.Second, order: stays},
	{row: 13, name: "clocks 4 minutes ahead", inject: clockAhead, lasts: 5 * time.Second, order: stays, seen: skewTold},
	{row: 13, name: "clocks leap a day ahead", inject: clocksLeapAhead, lasts: 15 * time.Second, struck: true, seen: secondServes},
	{row: 13, name: "clocks leap a day back", inject: clocksLeapBack, lasts: 15 * time.Second, order: stays},
	{row: 19, name: "malformed gossip of a key-holder", inject: malformGossip, order: stays},
	{row: 20, name: "gossip flood of a key-holder", inject: floodGossip, order: stays},
	{row: 21, name: "a fifth of all packets lost", alone: roughLinks},
	{row: 22, name: "captured gossip replayed", inject: replayGossip, order: stays},
	{row: 17, name: "slowloris", inject: slowloris, lasts: 15 * time.Second, order: stays},
	{row: 18, name: "odd ClientHellos", inject: oddHellos, lasts: time.Second, order: stays},
	{row: 23, name: "memory runs out", inject: littleMemory, lasts: time.Second, order: stays, struck: true},
	{row: 24, name: "descriptors run out", inject: fewDescriptors, lasts: time.Second, order: stays, struck: true},
	{row: 25, name: "many connections leave nothing behind", alone: churn, order: stays},
	{row: 26, name: "the region on the previous version", inject: previousBeside(first), lasts: time.Second, order: stays},
	// Its operators take a rolling restart elsewhere for the end of the region, for a moment: nobody may fail.
	{row: 26, name: "its clients too", inject: previousBeside(consumer, first), lasts: time.Second},
	{row: 26, name: "pods hang in a region on the previous version", alone: previousExporterHangs},
	{row: 26, name: "clients on the previous version", alone: previousCaller},
	{row: 27, name: "pods flap", inject: flap, lasts: 20 * time.Second, order: moves, parts: true, struck: true},
	{row: 28, name: "failover target overloaded", alone: overload},
	{row: 29, name: "every operator restarted at once", fast: true, inject: restartOperators, lasts: time.Second, order: stays, healed: everybodyReachable},
	{row: 30, name: "poisonous policies", fast: true, inject: poisonPolicies, order: stays},
	{row: 31, name: "API server hangs", inject: hangAPIServer, lasts: 3 * time.Second, order: stays, seen: verdict("ControlPlaneDown", 20*time.Second), healed: reachableAgain},
	{row: 31, name: "writes hang while pods are replaced", fast: true, inject: hangWrites, order: stays, healed: writesAgain},
	{row: 32, name: "operator starved", inject: starve, lasts: 20 * time.Second, order: stays, seen: nobodyWrong},
	{row: 32, name: "gateways starved", inject: starveGateways, lasts: 10 * time.Second, struck: true},
	// These come last: the second leaves other issuers behind, and the third one cluster fewer.
	{row: 15, name: "certificates of one cluster expire", alone: expire},
	{row: 14, name: "leaves, intermediates and the root replaced", alone: rotateAll},
	{row: 16, name: "a cluster removed", alone: removeFirst},
}

func (s scenario) namedBy(word string) bool {
	return word == "all" || word == "fast" && s.fast || word == strconv.Itoa(s.row)
}

// selected are the scenarios that a value of -rows names, each once and in the matrix's order: the last
// ones change the federation for good.
func selected(t *testing.T, list string) []scenario {
	t.Helper()
	words := strings.Split(list, ",")
	for _, word := range words {
		if !slices.ContainsFunc(matrix, func(s scenario) bool { return s.namedBy(word) }) {
			t.Fatalf("-rows %q: no scenario of row %q; there are %v", list, word, rowNumbers())
		}
	}
	return slices.DeleteFunc(slices.Clone(matrix), func(s scenario) bool {
		return !slices.ContainsFunc(words, s.namedBy) || s.neighbours && *perRegion == 1
	})
}

func rowNumbers() []int {
	var all []int
	for _, s := range matrix {
		all = append(all, s.row)
	}
	return slices.Compact(all)
}

// TestFaults runs the selected rows on one federation, whose store has three members if a row needs them.
func TestFaults(t *testing.T) {
	if *rows == "" {
		t.Skip("run `make faults`, which builds what this needs")
	}
	chosen, size := selected(t, *rows), 1
	if slices.ContainsFunc(chosen, func(s scenario) bool { return s.row == 8 || s.row == 9 }) {
		size = 3
	}
	s := newStage(t, size, *perRegion)
	for _, sc := range chosen {
		t.Run(fmt.Sprintf("row %d: %s", sc.row, sc.name), func(t *testing.T) {
			timing.RecordCost(t)
			before := s.wire.Report().Streams
			s.play(t, sc)
			t.Logf("%d TCP streams began between clusters", s.wire.Report().Streams-before)
		})
	}
	report := s.wire.Report()
	if report.Streams == 0 || len(report.Findings) > 0 {
		t.Errorf("I8: something other than TLS crossed between clusters: %+v", report)
	}
	keep(t, "environment.txt", func(f *os.File) error {
		load, _ := os.ReadFile("/proc/loadavg")
		_, err := fmt.Fprintf(f, "%s%v\n", load, time.Now().UTC().Format(time.RFC3339))
		return err
	})
}
