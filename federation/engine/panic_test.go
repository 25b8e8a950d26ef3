package engine

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestAContainedPanicIsCountedAndLoggedWithItsStack(t *testing.T) {
	var log bytes.Buffer
	r := newRig(t)
	r.deps.Log = slog.New(slog.NewTextHandler(&log, nil))
	for range 10 {
		func() {
			defer func() { r.ReportPanic("shop/checkout:80", recover()) }()
			_ = strings.Repeat("x", -log.Len()-1)
		}()
	}
	if n := testutil.ToFloat64(r.metrics.panics.total); n != 10 || strings.Count(log.String(), "strings.Repeat(") != 3 || !strings.Contains(log.String(), "shop/checkout:80") {
		t.Errorf("%v are counted, and the log is %s", n, &log)
	}
}
