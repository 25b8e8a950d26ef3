package panics

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestRepeatedPanicsAreAllCountedAndLogOneStack(t *testing.T) {
	var log bytes.Buffer
	ReportTo(slog.New(slog.NewTextHandler(&log, nil)), prometheus.NewRegistry())
	site := &process.sites[Route]
	site.logged.Store(nil)
	site.panics.Store(0)
	for range 3 {
		if err := Do(Route, func() { _ = strings.Repeat("x", -log.Len()-1) }); !errors.Is(err, ErrPanic) {
			t.Fatal(err)
		}
	}
	if site.panics.Load() != 3 || strings.Count(log.String(), "strings.Repeat(") != 1 {
		t.Errorf("%d are counted, and the log is %s", site.panics.Load(), &log)
	}
}

func TestAPanicInSharedStateIsNotContained(t *testing.T) {
	ReportTo(slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	defer func() {
		if got := recover(); got != fatal("damaged") {
			t.Errorf("the process ends with %v", got)
		}
	}()
	_ = Do(HTTP2, func() {
		defer Never()
		panic("damaged")
	})
}
