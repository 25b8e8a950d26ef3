package scripttest

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// shell runs commands in a scratch directory. $REPO is the repository, stubs/ comes first on PATH, and kept/ is the cache of builds.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func newShell(t *testing.T) *shell {
	t.Helper()
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	return &shell{t, dir, append(os.Environ(), "REPO="+repo, "PATH="+dir+"/stubs:"+os.Getenv("PATH"), "MAKEFLAGS=", "TEST_SKIPS=", "LC_ALL=C", "CAUSEWAY_CACHE="+dir+"/kept")}
}

func (s *shell) write(name, content string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil { //nolint:gosec // some are programs
		s.t.Fatal(err)
	}
}

func (s *shell) stub(name, script string) { s.write("stubs/"+name, "#!/bin/sh\n"+script+"\n") }

func (s *shell) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euc", script) //nolint:gosec // the tests' own scripts
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// succeeds and fails run a script, which must print each of want.
func (s *shell) succeeds(script string, want ...string) string {
	s.t.Helper()
	return s.run(script, true, want)
}

func (s *shell) fails(script string, want ...string) string {
	s.t.Helper()
	return s.run(script, false, want)
}

func (s *shell) run(script string, success bool, want []string) string {
	s.t.Helper()
	out, err := s.command(script).CombinedOutput()
	s.t.Logf("%s\n%s", script, out)
	if (err == nil) != success {
		s.t.Fatalf("got the error %v, want success: %t", err, success)
	}
	for _, text := range want {
		if !bytes.Contains(out, []byte(text)) {
			s.t.Errorf("the output lacks %q", text)
		}
	}
	return string(out)
}

// onSmallDisk runs a script with a file system of 256 KiB on the directory.
func onSmallDisk(dir, script string) string {
	return "mkdir -p " + dir + "; unshare -U -r -m bash -euc 'mount -t tmpfs -o size=256k none " + dir + "; " + script + "'"
}

// What a mirror does to a download.
const (
	intact int32 = iota
	cutOff
	corrupted
)

// mirror serves the directory mirror/ on loopback, and damages the files with the suffix as damage says.
func (s *shell) mirror(suffix string) (url string, damage *atomic.Int32) {
	damage = new(atomic.Int32)
	files := os.DirFS(filepath.Join(s.dir, "mirror"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, suffix) || damage.Load() == intact {
			http.FileServerFS(files).ServeHTTP(w, r)
			return
		}
		// The file "other" is well formed, and has other content.
		other, err := os.ReadFile(filepath.Join(s.dir, "mirror/other"))
		if err != nil {
			s.t.Error(err)
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(other)))
		if damage.Load() == cutOff {
			other = other[:len(other)/2]
		}
		_, _ = w.Write(other)
	}))
	s.t.Cleanup(server.Close)
	return server.URL, damage
}
