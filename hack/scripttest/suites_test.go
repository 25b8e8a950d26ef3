package scripttest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestAllSuitesRunAfterAFailureAndResume(t *testing.T) {
	s := newShell(t)
	s.env = append(s.env, "RESUME=")
	s.write("hack/suites", "# comment\none ci 1 - first A=1\ntwo long 1 - second\n    TestLong\nthree idle 1 - third\n")
	s.stub("make", `shift; echo "made $*"; [ ! -e "$1.broken" ]`)
	s.succeeds("cp $REPO/hack/{suites,test-all}.sh hack")
	for _, step := range []struct{ out, want string }{
		{s.fails("touch second.broken; hack/test-all.sh", "FAILED  make second"), "first A=1,second,third"},
		{s.fails("RESUME=1 hack/test-all.sh", "make third (in an earlier run"), "second"},
		{s.succeeds("rm second.broken; RESUME=1 hack/test-all.sh"), "second"},
		{s.fails("touch first.broken; hack/test-all.sh one target"), "first A=1,target"},
		{s.fails("RESUME=1 hack/test-all.sh"), "first A=1"},
	} {
		if got := submatches(`made (.*)`, step.out); got != step.want {
			t.Errorf("made %q, want %q", got, step.want)
		}
	}
}

func TestEverySuiteHasATierAndTargetsOfTheMakefile(t *testing.T) {
	s := newShell(t)
	s.succeeds(`cd $REPO; [ "$(hack/suites.sh rows)" = "$(hack/suites.sh rows 'ci|idle|long')" ]
		hack/suites.sh rows | while read -r _ _ _ _ arguments; do
			for word in $arguments; do [[ $word == *=* ]] || grep -q "^$word:" Makefile hack/bench.mk || { echo "no target $word"; exit 1; }; done
		done`)
}

func TestNoTierExceedsItsBudget(t *testing.T) {
	newShell(t).succeeds(`awk '/^[a-z]/ { minutes[$2] += $3 } $1 == "=" { budget[$2] = $3 }
		END { for (tier in minutes) if (minutes[tier] > budget[tier]) { print tier " has " minutes[tier] " minutes, and a budget of " budget[tier] + 0; over = 1 }; exit over }' $REPO/hack/suites`)
}

func TestEveryLongSuiteIsInOnePartThatKeepsToItsMinutes(t *testing.T) {
	s := newShell(t)
	s.write("hack/suites", "a long 50 - a\nb ci 5 - b\nc long 50 - c\n    TestC\nd long 40 - d\ne long 41 - e\n= part 90\n")
	s.succeeds("cp $REPO/hack/suites.sh hack")
	for part, want := range map[string]string{"1": "a d", "2": "c", "3": "e"} {
		if got := strings.Join(strings.Fields(s.succeeds("hack/suites.sh part "+part)), " "); got != want {
			t.Errorf("part %s has %q, want %q", part, got, want)
		}
	}
	for _, part := range []string{"", "0", "4", "all"} {
		s.fails("hack/suites.sh part "+part, "the parts 1 to 3")
	}
	s.succeeds(`awk '$2 == "part" { most = $3 } /^[a-z]/ && $2 == "long" && $3 > longest { longest = $3 } END { exit longest > most }' $REPO/hack/suites`)
}

// withTests makes a module with the test scripts, and a package for each source.
func withTests(t *testing.T, sources map[string]string) *shell {
	t.Helper()
	s := newShell(t)
	s.env = append(s.env, "TEST_TIMES="+s.dir+"/times", "RERUN=1", "RETRIED=")
	s.write("go.mod", "module example\n\ngo 1.27\n")
	for name, source := range sources {
		s.write(name+"/x_test.go", "package x\nimport (\"testing\"; \"time\")\nvar _ time.Time\n"+source+"\n")
	}
	s.succeeds("mkdir hack; cp $REPO/hack/{suites,test,timed}.sh hack")
	return s
}

func TestShortRunsLeaveOutExactlyTheListedTests(t *testing.T) {
	s := withTests(t, map[string]string{"x": `func TestA(*testing.T) {}
		func TestAB(t *testing.T) { for _, name := range []string{"it's (long)", "it's (long) no more"} { t.Run(name, func(*testing.T) {}) } }
		func TestC(*testing.T) {}`})
	s.write("hack/suites", "slow long 1 - slow\n    TestA\n    TestAB/it's_(long)\nother long 1 - other\n    TestC\n")
	for flag, want := range map[string]string{
		"skip": "TestAB,TestAB/it's_(long)_no_more,TestC",
		"run":  "TestA,TestAB,TestAB/it's_(long),TestAB/it's_(long)_no_more",
	} {
		if got := submatches(`=== RUN +(.*)`, s.succeeds(`hack/test.sh ./x -v -`+flag+` "$(hack/suites.sh `+flag+` slow)"`)); got != want {
			t.Errorf("-%s ran %q, want %q", flag, got, want)
		}
	}
	s.fails("hack/suites.sh run misspelt")
}

func TestOnlyAMissedTimeIsRepeated(t *testing.T) {
	const miss = `timing.Start(t).Missed(t, time.Now(), "it took 2 s")`
	for name, c := range map[string]struct {
		body, rerun string
		passes      bool
		attempts    int
	}{
		"a time that is missed once":     {`if first { t.Run("part", func(t *testing.T) { ` + miss + ` }) }`, "1", true, 2},
		"a time that is missed twice":    {miss, "1", false, 2},
		"a missed time without RERUN":    {`if first { ` + miss + ` }`, "", false, 1},
		"a rule that is broken once":     {`if first { t.Error("two writers") }`, "1", false, 1},
		"a broken rule beside a time":    {`if first { ` + miss + `; t.Cleanup(func() { t.Error("two writers") }) }`, "1", false, 1},
		"a broken rule in the second go": {`if first { ` + miss + ` } else { t.Error("two writers") }`, "1", false, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := withTests(t, nil)
			s.write("x/x_test.go", `package x
				import ("os"; "testing"; "time"; "example/timing")
				var _, _ = time.Now, timing.Start
				var first = os.Mkdir("ran", 0o700) == nil
				func TestOther(*testing.T) {}
				func TestStory(t *testing.T) { `+c.body+` }`)
			script := "cp -r $REPO/e2e/internal/timing .; RETRIED=retried RERUN=" + c.rerun + " hack/test.sh ./x -v"
			var out string
			if c.passes {
				out = s.succeeds(script + " && grep 'TestStory/part.it took 2 s; the longest stall was' retried")
			} else {
				out = s.fails(script)
			}
			if strings.Count(out, "RUN   TestStory\n") != c.attempts || strings.Count(out, "RUN   TestOther\n") != 1 {
				t.Errorf("want %d attempts of TestStory, and one of TestOther:\n%s", c.attempts, out)
			}
		})
	}
}

func TestAHungPackageEndsWithItsStacksAndEveryPackageIsTimed(t *testing.T) {
	s := withTests(t, map[string]string{
		"hung":  "func TestHangs(*testing.T) { time.Sleep(time.Hour) }",
		"quick": "func TestEnds(*testing.T) {}",
	})
	out := s.fails("hack/test.sh ./... -count=1 -timeout 2s", "hung.TestHangs(", "ok  \texample/quick")
	if strings.Contains(out, "once more") {
		t.Error("a test that hung got a second attempt")
	}
	if got := submatches(`\ds  (\w+)`, s.succeeds("hack/timed.sh --dearest")); got != "hung,quick" {
		t.Errorf("the dearest packages are %q", got)
	}
}

func TestTheTimesIncludeChildrenAndSignalsReachTheBinary(t *testing.T) {
	s := withTests(t, nil)
	s.write("binary", `#!/bin/bash
		(ulimit -t 1; while :; do :; done)
		trap 'echo stacks; exit 2' QUIT
		kill -QUIT $PPID
		while ((SECONDS < 60)); do sleep 0.1; done`)
	s.fails("hack/timed.sh ./binary", "stacks")
	times, err := os.ReadFile(filepath.Join(s.dir, "times"))
	if err != nil {
		t.Fatal(err)
	}
	if cpu, err := strconv.ParseFloat(strings.Fields(string(times))[1], 64); err != nil || cpu < 0.5 {
		t.Errorf("a child's second of CPU time is missing from %q", times)
	}
}

func TestAChangeNamesItsSuites(t *testing.T) {
	s := newShell(t)
	s.write("hack/suites", "one long 1 - first\n> a/|b/x  one race\n> a/deep/  race fuzz\n> c/  docs\n")
	s.write("a/old.go", "package a")
	s.succeeds("cp $REPO/hack/suites.sh hack && git init --quiet && " + commitAll)
	for _, step := range []struct{ change, want string }{
		{"true", ""},
		{"touch a/new_test.go && mkdir -p x/c && touch x/c/y", ""},
		{"mkdir c && git mv a/old.go c", "docs one race"},
		{"mkdir -p a/deep && touch a/deep/new.go", "docs fuzz one race"},
	} {
		if got := strings.Join(strings.Fields(s.succeeds(step.change+" && hack/suites.sh touched HEAD")), " "); got != step.want {
			t.Errorf("after `%s`: %q, want %q", step.change, got, step.want)
		}
	}
	s.fails("hack/suites.sh touched misspelt")
}

func TestEveryRuleForAChangeHasAPathAndItsSuites(t *testing.T) {
	newShell(t).succeeds(`cd $REPO; paths=$(find . -path ./bin -prune -o -path ./out -prune -o -path ./.git -prune -o -type f -printf '%P\n')
		grep '^>' hack/suites | while read -r _ pattern names; do
			grep -qE "^($pattern)" <<<"$paths" || { echo "no file matches $pattern"; exit 1; }
			for name in $names; do grep -qE "^$name[ :]" hack/suites Makefile hack/bench.mk || { echo "no suite or target $name"; exit 1; }; done
		done`)
}
