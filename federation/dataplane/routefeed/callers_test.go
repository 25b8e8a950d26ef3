package routefeed

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestCallersTravelAndNoneIsToldFromUnknown(t *testing.T) {
	for _, callers := range [][]federation.ClusterName{nil, {}, {"us-east", "us-west"}} {
		want := wireReport()
		want.Callers = callers
		got, err := reportFromPB(reportToPB(want))
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
	for _, none := range []bool{true, false} {
		base, next := wireTable(), wireNext()
		base.NoCallers, next.NoCallers = !none, none
		if got, err := tableFromPB(tableToPB(next)); err != nil || got.NoCallers != none {
			t.Errorf("a full table with %t: %t, %v", none, got.NoCallers, err)
		}
		if got, err := apply(base, diff(base, next)); err != nil || got.NoCallers != none {
			t.Errorf("a delta with %t: %t, %v", none, got.NoCallers, err)
		}
	}
}
