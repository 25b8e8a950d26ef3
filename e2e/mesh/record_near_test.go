//go:build record

package mesh_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// labelTenants restarts the recorded cluster's operators with one fixed label, and one that is copied from the namespace.
func (s *scene) labelTenants(t *testing.T) {
	cluster := s.world.Clusters[recorded]
	s.kubectl(t, recorded, "label", "namespace", "shop", "cost-center=4711")
	s.Amend = func(c *testbed.Command) {
		c.Env = append(c.Env, tenantlabels.FixedVariable+"=owner=platform", tenantlabels.CopiedVariable+"=cost-center")
	}
	for i, pod := range s.Operators[recorded] {
		noError(t, pod.Delete(t.Context()))
		noError(t, s.StartOperator(t.Context(), cluster, i+1))
		noError(t, s.Operators[recorded][i].AwaitReady(t.Context()))
	}
	s.awaitOutput(t, recorded, "4711", "get", "serviceimport", "checkout", "-n", "shop", "-o", "jsonpath={.metadata.labels}")
}

// saveLabelled saves the objects that have the tenant labels.
func (s *scene) saveLabelled(t *testing.T, dir string) {
	labelled := s.kubectl(t, recorded, "get", "serviceimports,services,endpointslices,effectivepolicies", "-n", "shop", "-l", "owner=platform", "-o", "json")
	noError(t, os.WriteFile(filepath.Join(dir, "labelled.json"), []byte(labelled), 0o600))
}

// keepNear leaves a policy that keeps its service near two others, and whose cookie has every attribute.
func (s *scene) keepNear(t *testing.T) {
	s.exportWebIn(t, "shop", 27, eastFirst+"near: [web-22, shop/web-23], http: {session: {cookie: frame, secure: true, sameSite: None, partitioned: true}}, ")
}

// passAfterFailure leaves a finding that names the failure of the drill "broken" as an earlier one.
func (s *scene) passAfterFailure(t *testing.T) {
	const check = "checksOnly: true, checks: [{service: {namespace: shop, name: quotes}, port: 80, http: {path: /order, status: 200}}]"
	noError(t, s.world.Clusters[recorded].Apply(t.Context(), fmt.Sprintf(recordedCheckDrill, "mended", check)))
	s.awaitOutput(t, recorded, "Passed", "get", "failoverdrill", "mended", "-o", "jsonpath={.status.phase}")
}
