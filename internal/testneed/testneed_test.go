package testneed

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

func TestASkipIsListedWithItsRemedyOrFails(t *testing.T) {
	missing := errors.New("no tool\ninstall it")
	switch os.Getenv("NEED") {
	case "test":
		Require(t, nil, missing)
		t.Fatal("it has run")
	case "package":
		RequireForPackage(nil, missing)
		t.Fatal("it has run")
	case "story":
		Require(t, Stories())
		t.Fatal("it has run")
	}
	for _, c := range []struct {
		env, want string
		passes    bool
	}{
		{"NEED=test", "  internal/testneed: " + t.Name() + "\n    no tool\n    install it\n", true},
		{"NEED=package", "  internal/testneed: all tests\n    no tool\n    install it\n", true},
		{"NEED=test NO_SKIPS=1", "install it", false},
		{"NEED=package NO_SKIPS=1", "install it", false},
		{"NEED=story", "set E2E_STORIES=1", true},
		{"NEED=story NO_SKIPS=1", "set E2E_STORIES=1", false},
		{"NEED=story E2E_STORIES=1", "it has run", false},
	} {
		const script = "../../hack/skips.sh"
		cmd := exec.CommandContext(t.Context(), script, script, os.Args[0], "-test.run", t.Name()) // nested, as in `make test`
		cmd.Env = append(strings.Fields(c.env), "PATH="+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); (err == nil) != c.passes || strings.Count(string(out), c.want) != 1 {
			t.Errorf("with %s: want success: %t, and %q once; got %v:\n%s", c.env, c.passes, c.want, err, out)
		}
	}
}

func TestAFreshCloneLacksTheAssets(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("KUBEBUILDER_ASSETS", "")
	if err := os.WriteFile("go.mod", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Assets(); err == nil || !strings.Contains(err.Error(), "make assets") {
		t.Errorf("got %v, want the remedy", err)
	}
}

// CI has the assets, so no run there would show that a test fails on a fresh clone.
func TestEveryTestThatStartsAnAPIServerRequiresTheAssets(t *testing.T) {
	root, _ := location()
	var unguarded []string
	guardedPackages := map[string]bool{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if (name == "bin" || name == "out" || name == ".cache") && entry.IsDir() {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		data, err := os.ReadFile(filepath.Join(root, name))
		switch source := string(data); {
		case strings.HasPrefix(source, "//go:build"):
		case strings.Contains(source, "controllertest.Run") || strings.Contains(source, "RequireForPackage(testneed.Assets()"):
			guardedPackages[path.Dir(name)] = true
		case strings.Count(source, "controllertest.Start(")+strings.Count(source, "controllertest.StartDualStack(") > strings.Count(source, "testneed.Assets()"):
			unguarded = append(unguarded, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range unguarded {
		if !guardedPackages[path.Dir(name)] {
			t.Errorf("%s starts an API server: first call testneed.Require(t, testneed.Assets())", name)
		}
	}
}
