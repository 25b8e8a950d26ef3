package httproute

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// failingLists is an API server whose lists fail.
type failingLists struct {
	client.WithWatch
	err error
}

func (c failingLists) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return c.err
}

func TestOnlyAnAPIServerThatDoesNotAnswerHoldsTablesBackForLong(t *testing.T) {
	for err, want := range map[error]time.Duration{apierrors.NewInternalError(errors.New("conversion failed")): refusalTimeout, io.EOF: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			listings, began := make(chan listing), time.Now()
			go (&watcher{kind: httpKind, client: failingLists{err: err}, out: listings}).run(ctx)
			select {
			case l := <-listings:
				if !errors.Is(l.refusal, err) {
					t.Errorf("the refusal is %v, want %v", l.refusal, err)
				}
			case <-ctx.Done():
			}
			if waited := time.Since(began); waited != want {
				t.Errorf("%v: it has waited for %s, want %s", err, waited, want)
			}
		})
	}
}
