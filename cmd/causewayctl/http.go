package main

import (
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainHTTPText prints a port's timeouts and retries, if it has any.
func explainHTTPText(w io.Writer, h *explain.HTTP) {
	if h == nil {
		return
	}
	timeout, perTry := "none", "the gateway's"
	if h.TimeoutMS > 0 {
		timeout = fromMillis(h.TimeoutMS).String()
	}
	if h.PerTryTimeoutMS > 0 {
		perTry = fromMillis(h.PerTryTimeoutMS).String()
	}
	retries := federation.HTTPRetries{Attempts: h.Retries.Attempts, Codes: h.Retries.Codes, Backoff: fromMillis(h.Retries.BackoffMS)}
	say(w, "HTTP timeout: %s; per-try timeout: %s; retries: %s", timeout, perTry, retries)
	if len(h.Reads) > 0 {
		say(w, "Retried and moved as GETs are: %s", strings.Join(h.Reads, ", "))
	}
	if h.NotRetried != "" {
		say(w, "Not retried: %s", h.NotRetried)
	}
	if h.Session != "" {
		say(w, "Sessions by %s", h.Session)
	}
	if h.NoEffect != "" {
		say(w, "WARNING: spec.http has no effect: %s", h.NoEffect)
	}
}

// planHTTPText warns, once for each reason, where a port would have HTTP rules without effect.
func planHTTPText(w io.Writer, name string, consumers []explain.PlanConsumer) {
	var said []string
	for _, c := range consumers {
		if h := c.After.HTTP; h != nil && h.NoEffect != "" && !slices.Contains(said, h.NoEffect) {
			said = append(said, h.NoEffect)
			say(w, "  %s  WARNING: spec.http has no effect: %s", name, h.NoEffect)
		}
	}
}

func fromMillis(ms float64) time.Duration {
	return time.Duration(math.Round(ms*1000)) * time.Microsecond
}
