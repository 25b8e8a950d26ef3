package scripttest

import (
	"archive/zip"
	"bufio"
	"bytes"
	"io"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

const goBuild = "$REPO/hack/go-build.sh example $PWD/out/example.a -s ."

// withModule makes a package whose one dependency is yet to be downloaded from a mirror.
func withModule(t *testing.T) (*shell, *atomic.Int32) {
	t.Helper()
	s := newShell(t)
	url, damage := s.mirror(".zip")
	s.env = append(s.env, "GOPROXY="+url, "GOSUMDB=off", "GOPRIVATE=", "GOFLAGS=-modcacherw", "GOMODCACHE="+s.dir+"/modules", "GOCACHE="+s.dir+"/cache")
	for name, text := range map[string]string{"example.org/dep/@v/v1.0.0.zip": strings.Repeat("x", 1<<20), "other": "y"} {
		var packed bytes.Buffer
		archive := zip.NewWriter(&packed)
		w, err := archive.Create("example.org/dep@v1.0.0/dep.go")
		if err == nil {
			_, err = io.WriteString(w, "package dep\n\nconst Text = \""+text+"\"\n")
		}
		if err != nil || archive.Close() != nil {
			t.Fatal("writing the module:", err)
		}
		s.write("mirror/"+name, packed.String())
	}
	s.write("mirror/example.org/dep/@v/v1.0.0.mod", "module example.org/dep\n")
	s.write("mirror/example.org/dep/@v/v1.0.0.info", `{"Version": "v1.0.0"}`)
	s.write("go.mod", "module example.org/example\n\ngo 1.27\n\nrequire example.org/dep v1.0.0\n")
	s.write("example.go", "package example\n\nimport \"example.org/dep\"\n\nvar Text = dep.Text\n")
	s.succeeds("mkdir out && go mod download example.org/dep && rm -r modules")
	return s, damage
}

func TestABuildRecoversFromABrokenDownload(t *testing.T) {
	s, damage := withModule(t)
	damage.Store(cutOff)
	s.fails(goBuild, "unexpected EOF", "a download failed")
	damage.Store(corrupted)
	s.fails(goBuild, "has the wrong checksum")
	damage.Store(intact)
	s.succeeds(goBuild+" && test -s out/example.a", "built in")
}

func TestABuildRecoversFromAFullDisk(t *testing.T) {
	for _, dir := range []string{"out", "modules", "tmp"} { // Go builds on with a full build cache
		t.Run(dir, func(t *testing.T) {
			s, _ := withModule(t)
			s.write("tmp/.keep", "")
			s.env = append(s.env, "TMPDIR="+s.dir+"/tmp")
			script := "if " + goBuild + "; then exit 1; fi; mount -o remount,size=64m " + dir + "; " + goBuild + "; test -s out/example.a"
			s.succeeds(onSmallDisk(dir, script), "a disk is full", "built in")
		})
	}
}

func TestABuildRecoversFromCtrlC(t *testing.T) {
	s, _ := withModule(t)
	// The compiler hangs, and says so on descriptor 2 of the script.
	s.stub("hang", `case "$*" in *-V=full) exec "$@" ;; esac; echo compiling >"/proc/$SCRIPT/fd/2"; exec sleep 60`)
	cmd := s.command("export SCRIPT=$$ GOFLAGS='-modcacherw -toolexec=hang'; exec " + goBuild)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var last string
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if last = lines.Text(); last == "compiling" {
			if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
				t.Error(err)
			}
		}
	}
	if err := cmd.Wait(); err == nil || !strings.Contains(last, "interrupted; run the same command again") {
		t.Errorf("got the error %v, and the last line %q", err, last)
	}
	s.succeeds("test ! -e out/example.a && "+goBuild+" && test -s out/example.a", "built in")
}
