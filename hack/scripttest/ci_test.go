package scripttest

import (
	"regexp"
	"strings"
	"testing"
)

// The stages are stubs: this tests which of them .ci/run chooses.
func TestCIChoosesAnEngineAndListsWhatItSkips(t *testing.T) {
	const (
		user       = "echo 'echo 1000' >>stubs/id; "
		root       = "echo 'echo 0' >>stubs/id; "
		noLab      = "rm lab.sh; "
		noEngine   = "echo 'exit 1' >>stubs/docker; "
		kindStages = "await tools,make scripts-test,make e2e-kind SHORT=1"
	)
	for name, c := range map[string]struct{ machine, engine, skipped string }{
		"a contributor's engine":    {user + noLab, "stock", "debian_packages,make scripts-test"},
		"an engine beside the lab":  {root, "stock", ""},
		"a client and the lab":      {root + noEngine, "lab", ""},
		"the lab's engine, running": {root + "export KINDLAB=/lab; ", "lab", ""},
		"the lab's socket":          {root + "export DOCKER_HOST=unix://$PWD/kindlab/docker.sock; ", "lab", ""},
		"the lab without root":      {user + noEngine, "", "debian_packages," + kindStages},
		"no MkDocs":                 {root + "echo 'exit 1' >>hack/docs/mkdocs.sh; ", "stock", "await docs"},
		"a shallow clone":           {root + noLab + "echo 0123456789012345678901234567890123456789 0.1.0 >hack/releases; ", "", "await tools,make compat-and-upgrades SHORT=1,make e2e-kind SHORT=1"},
		"a tarball":                 {root + noLab + "rm -rf .git; ", "", "await lint,await lint-workflows,await tools,make compat-and-upgrades SHORT=1,make verify,make e2e-kind SHORT=1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withStubbedCI(t)
			stages, summary, _ := strings.Cut(s.succeeds(c.machine+".ci/run"), "=== Stages")
			if got := submatches(`kind runs on (\w+)`, stages); got != c.engine {
				t.Errorf("kind ran on %q, want %q", got, c.engine)
			}
			if got := submatches(`SKIPPED  (.+?): needs`, summary); got != c.skipped {
				t.Errorf("the summary lists %q as skipped, want %q", got, c.skipped)
			}
		})
	}
}

func TestCIGoesOnAfterAFailureAndAHangAndNamesTheDearestPackages(t *testing.T) {
	s := withStubbedCI(t)
	s.stub("id", "echo 0")
	s.stub("make", `case $1 in
		test) seq 12 | sed 's/.*/& 1 package&/' >>"$TEST_TIMES"; echo 99 1 TestStory/chapter >>"$TEST_TIMES"; exit 1 ;;
		sim) sleep 60 ;;
	esac`)
	out := s.fails("AWAIT_SECONDS=3 .ci/run", "FAILED   make test RACE=1", "FAILED   await simulation", "ok       make e2e-kind SHORT=1", "chapter\n    99s      1s  TestStory/chapter")
	if got := submatches(`s  package(\d+)`, out); got != "12,11,10,9,8,7,6,5,4,3" {
		t.Errorf("the dearest packages are %s", got)
	}
}

func withStubbedCI(t *testing.T) *shell {
	t.Helper()
	s := newShell(t)
	s.env = append(s.env, "KINDLAB_SH=lab.sh", "KINDLAB=", "DOCKER_HOST=", "E2E_EXEC=")
	for _, program := range []string{"id", "docker", "kind", "go", "apt-get", "chromium", "micromamba"} {
		s.stub(program, "")
	}
	s.stub("make", `[ "$1" != e2e-kind ] || echo "kind runs on ${E2E_EXEC:-stock}"`)
	s.write("lab.sh", `[ "$1" != env ] || echo KINDLAB_EXEC=lab`)
	s.write("hack/previous.sh", "")
	s.write("hack/preflight.sh", "")
	s.write("hack/docs/mkdocs.sh", "")
	s.succeeds("cp -r $REPO/.ci . && cp $REPO/hack/{suites,suites.sh,timed.sh} hack && git init --quiet && " + commitAll + " && echo $(git rev-parse HEAD) 0.1.0 >hack/releases")
	return s
}

func submatches(pattern, text string) string {
	var found []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return strings.Join(found, ",")
}
