package check

import (
	"testing"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

func TestTheCostOfALostRegionIsAnAdvisoryWarning(t *testing.T) {
	f := healthy(2)
	f.Status.Value.Store.Warning = builtinstore.Status{Members: []builtinstore.Member{{Cluster: "a", Region: "us"}}}.Warning()
	f.Status.Value.AuthorsWarning = "all authors (a) are in region us"
	report := Judge(f)
	got := findings(t, report)
	if len(got) != 2 || !matches(got[0], "warning region-loss: the built-in policy store*Without region us*| Run `causewayctl store grow`") ||
		!matches(got[1], "warning region-loss: all authors*| Run*`causewayctl authors add NAME`") {
		t.Errorf("got %q", got)
	}
	for _, w := range report.Results(Warning) {
		if !w.Advisory {
			t.Errorf("%+v would fail --strict", w)
		}
	}
}
