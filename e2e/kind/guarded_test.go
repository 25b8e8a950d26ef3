//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	guardedName   = "guarded"
	guardedPolicy = `---
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: guarded}
spec: {services: [guarded], allow: [{clusters: [` + consumer + `]}]}
`
)

// guardedService is exported by the founder and by a standby. Only the founder has a policy, which allows only the consumer.
type guardedService struct {
	calls *kind.Load
	began time.Time
}

func exportGuarded(t *testing.T) *guardedService {
	objects := service(guardedName, "selector: {app: "+rules.App+"}, ports: [{name: web, port: 80, targetPort: http}]") + serviceExport(guardedName)
	ruled(t).apply(lost, objects+guardedPolicy)
	ruled(t).apply(backup, objects)
	calls, err := lab.StartLoad(within(t, 2*time.Minute), consumer, "guarded-calls", ruledURL(guardedName), ruledInterval)
	noError(t, err)
	g := &guardedService{calls: calls}
	g.awaitAnswer(t)
	g.began = time.Now()
	return g
}

func (g *guardedService) awaitAnswer(t *testing.T) {
	t.Helper()
	from := time.Now()
	noError(t, kind.Await(within(t, 2*time.Minute), "an answer of the guarded service", func(ctx context.Context) error {
		results, err := g.calls.Results(ctx)
		if err == nil && !slices.ContainsFunc(load.Between(results, from, time.Now()), func(r load.Result) bool { return r.Err == nil }) {
			err = errors.New("none yet")
		}
		return err
	}))
}

// holdsAtTheStandby checks that the standby serves the allowed cluster, and not even its own.
func (g *guardedService) holdsAtTheStandby(t *testing.T) {
	t.Helper()
	ruled(t).awaitAccess(backup, guardedName, api.ReasonEnforced)
	awaitOutput(t, backup, "", "--namespace", rules.Namespace, "get", "serviceimport", guardedName, "--ignore-not-found", "--output", "name")
	g.awaitAnswer(t)
}
