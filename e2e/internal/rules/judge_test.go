package rules

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

func second(n int) time.Time { return time.Unix(int64(n), 0) }

// calls makes one call a second, from second 1 on. A letter is the cluster that answers, and a dash a failure.
func calls(answers string) (all []load.Result) {
	for i, answer := range answers {
		r := load.Result{Scheduled: second(i + 1), Latency: time.Millisecond, Served: string(answer) + "/pod"}
		if answer == '-' {
			r.Served, r.Err = "", errors.New("refused")
		}
		all = append(all, r)
	}
	return all
}

func promoted() Setting {
	return Setting{Home: "h", Abroad: "a", Fence: Fence{Active: "p", Successor: "h", Asked: second(3)}}
}

func TestOneWrongCallBreaksARule(t *testing.T) {
	for name, c := range map[string]struct {
		history History
		want    string
	}{
		"a promotion":                {History{{"a", Fenced}: calls("pp-hh"), {"p", Fenced}: calls("ppp--")}, "<nil>"},
		"calls that overlap":         {History{{"a", Fenced}: calls("pp-h"), {"p", Fenced}: calls("pppp")}, "<nil>"},
		"the old primary serves on":  {History{{"a", Fenced}: calls("pp-hh"), {"p", Fenced}: calls("ppp-p")}, "two writers"},
		"the successor opens early":  {History{{"h", Fenced}: calls("phhh")}, "without a promotion"},
		"a standby serves":           {History{{"a", Fenced}: calls("pppap")}, "without a promotion"},
		"refusals and an outage":     {History{{"h", Resident}: calls("h-h"), {"a", Resident}: calls("---"), {"a", Denied}: calls("---")}, "<nil>"},
		"a failover goes abroad":     {History{{"h", Resident}: calls("hah")}, "resident from h"},
		"a foreign caller is served": {History{{"a", Resident}: calls("-h-")}, "resident from a"},
		"a denied caller is served":  {History{{"a", Denied}: calls("--h")}, "denied from a"},
	} {
		if got := fmt.Sprint(promoted().Judge(c.history, second(0))); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}

func TestFailingAndSilentCallersAreNotSettled(t *testing.T) {
	for answers, want := range map[string]bool{"p-hhhhhh": true, "hhhhhhh-": false, "pppppppp": false, "hhhhhh": false, "": false} {
		if err := promoted().Settled(History{{"a", Fenced}: calls(answers)}, second(1)); (err == nil) != want {
			t.Errorf("%q: got %v, want settled: %t", answers, err, want)
		}
	}
}
