package scripttest

import (
	"strings"
	"testing"
)

// asUser runs a command as an ordinary user, after setup has run with all capabilities in that user's namespaces.
func asUser(setup, command string) string {
	return `unshare -U -m --map-user=1000 --map-group=1000 --keep-caps bash -euc '` + setup +
		`; exec setpriv --ambient-caps=-all --inh-caps=-all ` + command + `'`
}

const denyUserNamespaces = "echo 0 >/proc/sys/user/max_user_namespaces"

func TestAnOrdinaryUserPassesThePreflight(t *testing.T) {
	newShell(t).succeeds(asUser("true", "$REPO/hack/preflight.sh"))
}

func TestThePreflightNamesTheRemedy(t *testing.T) {
	// The kernel does refuse. Only the setting that explains it is staged, since few kernels have these two.
	staged := func(setting, value string) string {
		return denyUserNamespaces + "; mount -t tmpfs none /proc/sys/kernel; echo " + value + " >/proc/sys/kernel/" + setting
	}
	const preflight = "$REPO/hack/preflight.sh"
	for remedy, script := range map[string]string{
		"sysctl -w user.max_user_namespaces=":                      asUser(denyUserNamespaces+"; mount -t tmpfs none /proc/sys/kernel", preflight),
		"sysctl -w user.max_net_namespaces=":                       asUser("echo 0 >/proc/sys/user/max_net_namespaces; mount -t tmpfs none /proc/sys/kernel", preflight),
		"sysctl -w kernel.apparmor_restrict_unprivileged_userns=0": asUser(staged("apparmor_restrict_unprivileged_userns", "1"), preflight),
		"sysctl -w kernel.unprivileged_userns_clone=1":             asUser(staged("unprivileged_userns_clone", "0"), preflight),
		"Root needs CAP_SYS_ADMIN":                                 "unshare -U -r setpriv --bounding-set=-all --inh-caps=-all " + preflight,
		"containers, chroots and sandboxes":                        "unshare -U " + preflight, // an unmapped user may create none
	} {
		t.Run(remedy, func(t *testing.T) { newShell(t).fails(script, "refuses one (unshare: ", remedy) })
	}
}

func TestNothingIsBuiltWhereItCannotRun(t *testing.T) {
	s := newShell(t)
	s.stub("go", `[ "$1" = env ] || echo "go $1 has run" >&2`)
	out := s.fails(asUser(denyUserNamespaces, "make -C $REPO BIN=$PWD/bin demo"), "sudo sysctl -w")
	s.stub("uname", "echo Darwin")
	for _, target := range []string{"demo", "test"} {
		out += s.fails("make -C $REPO BIN=$PWD/bin "+target, "need Linux, and this is Darwin", "limactl start")
		if strings.Contains(out, "has run") || strings.Contains(out, "is required") {
			t.Errorf("make %s went on before the preflight", target)
		}
	}
}

func TestRootMustBeAbleToConfigureANamespace(t *testing.T) {
	s := newShell(t)
	s.succeeds("unshare -U -r $REPO/hack/preflight.sh")
	s.fails("unshare -U -r setpriv --bounding-set=-net_admin --inh-caps=-all $REPO/hack/preflight.sh", "CAP_NET_ADMIN is missing")
}

// The Makefile runs in a small module, on a machine without namespaces whose download of Prometheus fails.
func TestMakeTestRunsWhatItCanAndEndsWithWhatItLeftOut(t *testing.T) {
	s := newShell(t)
	s.succeeds("mkdir -p hack internal/testneed && cp $REPO/Makefile . && cp $REPO/hack/{*.sh,bench.mk,suites} hack && cp $REPO/internal/testneed/testneed.go internal/testneed")
	s.write("go.mod", "module example\ngo 1.27\n")
	s.write("hack/build.sh", "#!/bin/sh\n")
	s.write("hack/prometheus.sh", "#!/bin/sh\nexit 1\n")
	for dir, need := range map[string]string{"plain": "Stories", "e2e/wan": "Namespaces", "e2e/mesh": "Namespaces"} {
		s.write(dir+"/x_test.go", `package x; import ("testing"; "example/internal/testneed"); func TestFailover(t *testing.T) { testneed.Require(t, testneed.`+need+`()) }`)
	}
	run := func(args string) string {
		return asUser(denyUserNamespaces, `env -u NO_SKIPS -u E2E_STORIES -u RACE make -o build MAKE="make -o chart-test" `+args)
	}
	out := s.succeeds(run("test"), "ok  \texample/plain", "left out:\n\n  e2e/mesh: TestFailover\n  e2e/wan: TestFailover\n    The demo", "sudo sysctl -w")
	if !strings.Contains(out[strings.LastIndex(out, "\nok")+1:], "left out") {
		t.Error("the list is not at the end")
	}
	s.fails(run("test NO_SKIPS=1"), "optional-prometheus")
	s.fails(run("one-failover"), "forbids skipping", "sudo sysctl -w")
}

func TestOnMacOSOnlyTheCLIIsBuilt(t *testing.T) {
	out := newShell(t).succeeds("GOOS=darwin make -n -C $REPO build", "./cmd/causewayctl")
	if strings.Contains(out, "./cmd/...") || strings.Contains(out, "./e2e/demo") {
		t.Error("programs for Linux are built too")
	}
}

const commitAll = "git add . && git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit --quiet --allow-empty --message test"

func TestATarballDoesNotTakeTheVersionOfARepositoryAroundIt(t *testing.T) {
	s := newShell(t)
	s.succeeds("git init --quiet && " + commitAll + " && git tag v9.9.9 && mkdir -p tree/hack && cp $REPO/Makefile tree && cp $REPO/hack/bench.mk tree/hack")
	s.succeeds("env -u VERSION make -n -C tree build", "version.Version=dev ")
	s.succeeds("cd tree && git init --quiet && " + commitAll + " && git tag v1.2.3 && git clone --quiet --depth 1 file://$PWD ../shallow")
	s.succeeds("env -u VERSION make -n -C shallow build", "version.Version=v1.2.3 ")
}
