package audit_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/internal/audit"
)

func TestARecordHasEveryFieldWhateverTheLogLevel(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewJSONHandler(&out, &slog.HandlerOptions{Level: slog.LevelError}))
	audit.Write(log, audit.Record{Kind: audit.KindDrain, Action: audit.Applied, Object: audit.Object("Drain", "", "eu")})
	want := `"msg":"audit","audit":{"kind":"drain","action":"applied","cluster":"","actor":"","object":"Drain/eu","reason":"","detail":"","count":1}}` + "\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %s, want it to end in %s", &out, want)
	}
}

func TestTextStaysInItsFieldAndIsBounded(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewJSONHandler(&out, nil))
	want := audit.Record{
		Kind: audit.KindAccess, Action: audit.Refused, Cluster: "us", Actor: "eu/shop/web", Object: "Service/shop/cart",
		Reason: "NotAllowed\"}}\n" + `{"msg":"audit","audit":{"kind":"join"}}`, Detail: strings.Repeat("€", audit.MaxField), Count: 7,
	}
	log.Info("audit")
	audit.Write(log, want)
	out.WriteString("not JSON\n")
	want.Detail = strings.Repeat("€", audit.MaxField/len("€"))
	if got := audit.Parse(out.Bytes()); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want only %+v", got, want)
	}
}
