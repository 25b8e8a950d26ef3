package join

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/audit"
)

func TestANewcomerThatTriesAgainGetsOneAuditRecord(t *testing.T) {
	var log bytes.Buffer
	s := NewServer(identity.NewSource(), nil, slog.New(slog.NewJSONHandler(&log, nil)))
	for range 3 {
		s.auditRefusal("abc", &RefusalError{Reason: Unavailable})
		s.auditRefusal("abc", &RefusalError{Reason: TokenUsed})
		s.auditRefusal("def", &RefusalError{Reason: TokenUsed})
	}
	got := audit.Parse(log.Bytes())
	if len(got) != 2 || got[0].Object != "Token/abc" || got[0].Reason != string(TokenUsed) || got[1].Object != "Token/def" {
		t.Errorf("got %+v", got)
	}
}
