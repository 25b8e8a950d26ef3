package amend_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAnOperatorGetsTenSecondsToReachTheStore(t *testing.T) {
	for _, tc := range []struct {
		away, waited time.Duration
		refused      bool
	}{
		{away: 0, waited: 0},
		{away: 3 * time.Second, waited: 3 * time.Second},
		{away: time.Hour, waited: 10 * time.Second, refused: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			author := amend.Author{Ask: func(context.Context, string) (explain.Authority, error) {
				return explain.Authority{Current: time.Since(began) >= tc.away}, nil
			}}
			_, err := author.Ready(t.Context(), "")
			if refused := err != nil && strings.Contains(err.Error(), "does not reach the policy store"); refused != tc.refused || !refused && err != nil {
				t.Errorf("away for %s: got %v, want a refusal: %t", tc.away, err, tc.refused)
			}
			if waited := time.Since(began); waited != tc.waited {
				t.Errorf("away for %s: waited %s, want %s", tc.away, waited, tc.waited)
			}
		})
	}
}

func TestOnlyANeededMemberIsWaitedFor(t *testing.T) {
	for needed, want := range map[string]time.Duration{"present": 0, "unknown": 0, "late": 3 * time.Second, "lost": 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			author := amend.Author{Ask: func(context.Context, string) (explain.Authority, error) {
				return explain.Authority{Current: true, Members: []explain.AuthorityMember{
					{Name: "present"}, {Name: "late", Away: time.Since(began) < 3*time.Second}, {Name: "lost", Away: true},
				}}, nil
			}}
			if now, err := author.Settled(t.Context(), "", needed); err != nil || !now.Current || time.Since(began) != want {
				t.Errorf("%s: got %+v and %v after %s, want an answer after %s", needed, now, err, time.Since(began), want)
			}
		})
	}
}
