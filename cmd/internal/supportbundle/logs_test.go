package supportbundle

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

func TestALogThatIsCutBeginsWithAWholeLine(t *testing.T) {
	var log logTail
	io.WriteString(&log, "password="+strings.Repeat("x", 3*maxLogBytes)+"\nnewest\n")
	if text, cut := log.text(); string(text) != "newest\n" || !cut {
		t.Errorf("%d bytes, cut: %t", len(text), cut)
	}
}

func TestALogWhoseTransferBreaksOffIsAskedForWithFewerLines(t *testing.T) {
	const total, breaksAfter = 1000, 100
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lines, _ := strconv.Atoi(r.URL.Query().Get("tailLines"))
		for i := range min(lines, breaksAfter) {
			fmt.Fprintf(w, "line %d\n", total-lines+i+1)
		}
		if lines > breaksAfter {
			http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	var archive bytes.Buffer
	c := &collector{cfg: Config{Namespace: "n", LogLines: total}, kube: kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL}), archive: tar.NewWriter(&archive)}
	c.collectLog(t.Context(), "p", "c.log", corev1.PodLogOptions{})
	if !strings.Contains(archive.String(), "line 1000\n") || len(c.summary.Errors) != 1 || !strings.Contains(c.summary.Errors[0], "last 50 lines") {
		t.Errorf("errors %q, archive %q", c.summary.Errors, strings.ReplaceAll(archive.String(), "\x00", ""))
	}
}
