package scripttest

import (
	"strings"
	"testing"
)

const (
	cachePut = "$REPO/hack/cache.sh put tool v1 built b a"
	cacheGet = "$REPO/hack/cache.sh get tool v1 got"
	// cacheHit wants the files as they were put, and cacheMiss wants none.
	cacheHit  = "rm -rf got; " + cacheGet + "; diff -r built got; test -x got/a"
	cacheMiss = "rm -rf got; mkdir got; if " + cacheGet + `; then exit 1; fi; test -z "$(ls -A got)"`
)

func withBuiltFiles(t *testing.T) *shell {
	t.Helper()
	s := newShell(t)
	s.write("built/a", strings.Repeat("a", 300_000))
	s.write("built/b", "b")
	return s
}

func TestAnEntryIsFoundOnlyByTheSameInputs(t *testing.T) {
	s := withBuiltFiles(t)
	s.succeeds(cacheMiss + "; " + cachePut + "; " + cacheHit)
	s.succeeds("export GOFLAGS=-vet=off; " + cacheHit)
	s.fails(strings.Replace(cacheGet, "v1", "v2", 1))
	for _, setting := range []string{"GOARCH=riscv64", "GOFLAGS=-cover", "CAUSEWAY_CACHE=off"} {
		s.succeeds("export " + setting + "; " + cacheMiss)
	}
	s.succeeds("CAUSEWAY_CACHE= XDG_CACHE_HOME=$PWD/xdg " + cachePut + "; ls xdg/causeway/tool-*")
	s.fails("$REPO/hack/cache.sh put tool v1 built", "give:")
}

func TestADamagedEntryIsRefusedAndReplaced(t *testing.T) {
	for name, damage := range map[string]string{
		"empty":                 "truncate -s 0 kept/*",
		"zeroed":                "head -c 10240 /dev/zero >kept/*",
		"cut within a file":     "truncate -s 100000 kept/*",
		"cut between two files": "truncate -s 2048 kept/*",
		"a changed byte":        "printf x | dd of=$(echo kept/*) bs=1 seek=100000 conv=notrunc",
		"a changed checksum":    "printf x | dd of=$(echo kept/*) bs=1 seek=520 conv=notrunc",
	} {
		t.Run(name, func(t *testing.T) {
			s := withBuiltFiles(t)
			s.succeeds(cachePut+"; "+damage+"; "+cacheMiss, "is damaged")
			s.succeeds(cachePut + "; " + cacheHit)
		})
	}
}

func TestAnInterruptedWriterChangesNoEntry(t *testing.T) {
	for _, signal := range []string{"TERM", "KILL"} {
		s := withBuiltFiles(t)
		s.write("dying/tar", "#!/bin/sh\necho half; kill -"+signal+" $PPID\n")
		const interrupted = "PATH=$PWD/dying:$PATH " + cachePut
		s.fails(interrupted)
		s.succeeds(cacheMiss + "; " + cachePut)
		s.fails(interrupted)
		s.succeeds(cacheHit)
		s.succeeds("touch -d '2 days ago' kept/*; " + cachePut + "; test $(ls -A kept | wc -l) = 1")
	}
}

func TestAReaderGetsAWholeEntryBesideWriters(t *testing.T) {
	s := withBuiltFiles(t)
	const often = "for _ in {1..10}; do "
	out := s.succeeds(cachePut + "; " + strings.Repeat(often+cachePut+"; done & ", 2) + often + cacheHit + "; done; wait")
	if strings.Contains(out, "not kept") {
		t.Error("a writer failed")
	}
}

func TestACacheThatCannotBeWrittenFailsNothing(t *testing.T) {
	s := withBuiltFiles(t)
	s.succeeds(onSmallDisk("kept", cachePut+"; "+cacheMiss+`; test -z "$(ls -A kept)"`), "not kept")
	s.succeeds("export CAUSEWAY_CACHE=$PWD/built/a/below; "+cachePut+"; "+cacheMiss, "not kept")
	s.succeeds("unset CAUSEWAY_CACHE XDG_CACHE_HOME HOME; " + cachePut + "; " + cacheMiss)
	s.succeeds(onSmallDisk("kept", "echo small >built/a; "+cachePut+"; mount -o remount,ro kept; "+cachePut+"; "+cacheHit), "not kept")
}

func TestOnlyUnusedEntriesExpire(t *testing.T) {
	s := withBuiltFiles(t)
	const age, other = "touch -d '40 days ago' kept/* kept/foreign; ", "$REPO/hack/cache.sh put other v1 built b; "
	s.succeeds(cachePut + "; " + age + cacheHit + "; " + other + cacheHit)
	s.succeeds(age + other + cacheMiss + "; test -e kept/foreign")
}

// withRelease is a repository with the scripts. Its compiler and its Makefile say "compiled", and copy the file main.go.
func withRelease(t *testing.T) *shell {
	t.Helper()
	s := newShell(t)
	s.env = append(s.env, "PREVIOUS=HEAD", "KUBEBUILDER_ASSETS=", "BIN=")
	s.write("main.go", "first")
	s.write("hack/otlp/main.go", "first")
	s.write("hack/go-build.sh", `#!/bin/sh
		echo compiled
		case $2 in */) cp main.go "$2causeway-operator"; cp main.go "$2causeway-gateway" ;; *) cp main.go "$2" ;; esac`)
	s.write("Makefile", `build:
	@mkdir bin; hack/go-build.sh commands bin/
images: build
	@cd bin; mkdir images; for p in causeway-*; do echo ' with a profile' >>$$p; tar -czf layer.tar.gz $$p; tar -cf images/$$p-amd64.tar layer.tar.gz; done
`)
	s.succeeds("cp $REPO/hack/{build.sh,cache.sh,compat.sh,previous.sh,versions.env} hack; git init --quiet; " + commitSources)
	return s
}

const commitSources = "git add Makefile main.go hack; git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit --quiet --message release"

func TestAFreshCloneBuildsOnlyWhatIsDamagedOrChanged(t *testing.T) {
	for name, script := range map[string]string{
		"a tool":            "hack/build.sh --otlp; cat bin/otlp-receiver",
		"a release":         "hack/compat.sh build HEAD; cat bin/releases/HEAD/bin/causeway-gateway",
		"previous binaries": "hack/previous.sh --binaries; cat bin/previous/causeway-gateway",
		"previous images":   "hack/previous.sh; ls bin/previous/images/causeway-operator-amd64.tar; cat bin/previous/causeway-gateway",
	} {
		t.Run(name, func(t *testing.T) {
			s, fresh := withRelease(t), "rm -rf bin; "+script
			s.succeeds(fresh, "compiled", "first")
			s.succeeds("truncate -s 1000 kept/*; "+fresh, "is damaged", "compiled", "first")
			if strings.Contains(s.succeeds(fresh, "first"), "compiled") {
				t.Error("what the cache has was built again")
			}
			s.succeeds("echo second | tee main.go >hack/otlp/main.go; "+commitSources+"; "+fresh, "compiled", "second")
			s.succeeds("echo dependency >hack/otlp/go.sum; "+commitSources+"; "+fresh, "compiled")
			s.succeeds("rm -r kept; touch kept; "+fresh, "not kept", "second")
		})
	}
}

// Benchmarks compare with the gateway as it was shipped.
func TestThePreviousImagesReplaceItsPlainBinariesAndStay(t *testing.T) {
	withRelease(t).succeeds("hack/previous.sh --binaries; hack/previous.sh; hack/previous.sh --binaries; cat bin/previous/causeway-gateway", "with a profile")
}
