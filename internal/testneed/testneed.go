// Package testneed skips the tests for which a machine lacks something, and says how to get it.
//
// Three environment variables count:
//   - E2E_STORIES=1 asks for the long stories. The Makefile sets it.
//   - NO_SKIPS=1 turns each skip into a failure. CI sets it.
//   - TEST_SKIPS names a file that gets a line for each skip. hack/skips.sh sets it, and prints the summary.
//
// It is for tests only. Call Require from the test's goroutine, and RequireForPackage from TestMain.
package testneed

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Require skips a test unless all errors are nil. Each says what is missing, and the remedy.
func Require(t testing.TB, missing ...error) {
	t.Helper()
	reason := cmp.Or(missing...)
	if reason == nil {
		return
	}
	if err := recordSkip(t.Name(), reason); err != nil {
		t.Fatal(err)
	}
	t.Skip(reason)
}

// RequireForPackage is Require for all tests of a package. It skips them by ending the process.
func RequireForPackage(missing ...error) {
	reason := cmp.Or(missing...)
	if reason == nil {
		return
	}
	if err := recordSkip("all tests", reason); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	// The warning makes `go test` print "[no tests to run]" for the package, so the skip is visible without -v.
	fmt.Printf("SKIP: %v\ntesting: warning: no tests to run\n", reason)
	os.Exit(0)
}

// recordSkip returns an error if the test has to fail instead.
func recordSkip(test string, reason error) error {
	if os.Getenv("NO_SKIPS") == "1" {
		return fmt.Errorf("NO_SKIPS=1 forbids skipping %s: %w", test, reason)
	}
	path := os.Getenv("TEST_SKIPS")
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600) //nolint:gosec // the caller's own file
	if err != nil {
		return fmt.Errorf("opening TEST_SKIPS: %w", err)
	}
	_, pkg := location()
	// One write, because packages run side by side. Further lines of the reason become further columns.
	_, err = fmt.Fprintf(file, "%s\t%s\t%s\n", pkg, test, strings.ReplaceAll(reason.Error(), "\n", "\t"))
	return errors.Join(err, file.Close())
}

// Stories returns an error unless the long stories were asked for.
func Stories() error {
	if os.Getenv("E2E_STORIES") != "1" {
		return errors.New("long stories run only on request: use their target in `make help`, or set E2E_STORIES=1")
	}
	return nil
}

// Assets returns an error unless the servers and CRDs of `make assets` are in bin/ or KUBEBUILDER_ASSETS.
func Assets() error {
	root, _ := location()
	bin := filepath.Join(root, "bin")
	for _, name := range []string{
		"etcd", "kube-apiserver", "kube-controller-manager", "cert-manager-controller",
		"crds/cert-manager.yaml", "crds/gateway-api.yaml", "crds/mcs-api.yaml",
	} {
		if !exists(bin, name) && !exists(cmp.Or(os.Getenv("KUBEBUILDER_ASSETS"), bin), name) {
			return fmt.Errorf("bin/%s is missing: run `make assets`", name)
		}
	}
	return nil
}

// Namespaces returns an error unless this process may create and configure network namespaces.
func Namespaces() error {
	root, _ := location()
	out, err := exec.Command(filepath.Join(root, "hack/preflight.sh")).CombinedOutput() //nolint:gosec // the repository's own script
	if err != nil {
		return errors.New(cmp.Or(strings.TrimSpace(string(out)), err.Error()))
	}
	return nil
}

// IPv6 returns an error unless loopback has an IPv6 address.
func IPv6() error {
	listener, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		return fmt.Errorf("%w: enable IPv6 on loopback, with the sysctl net.ipv6.conf.lo.disable_ipv6=0", err)
	}
	return listener.Close()
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name)) //nolint:gosec // a directory of the repository or of the caller
	return err == nil
}

// location returns the module's directory, and the package under test relative to it.
func location() (root, pkg string) {
	root, _ = os.Getwd()
	for root != filepath.Dir(root) && !exists(root, "go.mod") {
		root, pkg = filepath.Dir(root), filepath.Join(filepath.Base(root), pkg)
	}
	return root, pkg
}
