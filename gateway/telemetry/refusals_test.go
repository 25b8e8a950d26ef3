package telemetry

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/internal/audit"
)

func TestAFloodOfRefusalsMakesFewRecordsAndSeriesAndLosesNoCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		reg := prometheus.NewRegistry()
		r := newRefusals(reg, slog.New(slog.NewJSONHandler(&log, nil)))
		ctx, stop := context.WithCancel(t.Context())
		go r.Run(ctx, "us-east")
		const calls = 5000
		for i := range calls {
			port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("service-", i)}, Port: 80}
			r.Closed(Ingress, port, "eu-west", access.Caller{Namespace: "shop", ServiceAccount: fmt.Sprint("account-", i)}, access.CallerNotAllowed)
			time.Sleep(2 * refusalsEvery / calls)
		}
		stop()
		synctest.Wait()
		records, counted := audit.Parse(log.Bytes()), uint64(0)
		for _, rec := range records {
			counted += rec.Count
		}
		if counted != calls || len(records) > 3*(maxRefusalKinds+1) {
			t.Errorf("%d records count %d calls", len(records), counted)
		}
		if families, err := reg.Gather(); err != nil || len(families[0].GetMetric()) != maxRefusalSeries+1 {
			t.Errorf("%d series, %v", len(families[0].GetMetric()), err)
		}
	})
}
